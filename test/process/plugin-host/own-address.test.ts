// Tests which addresses count as this machine's, on interfaces of a network that leads nowhere.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { isOwnAddress } from "../../../runtime/plugin-host/capabilities/network/own-address.ts";
import { inNamespaces } from "../../lab/namespaces.ts";

const SETUP = [
  "link add cable type veth peer name unplugged",
  "link set cable up",
  "address add 192.0.2.1/24 dev cable",
  "address add 192.0.2.2/24 dev cable",
  "address add 2001:db8::1/64 dev cable nodad",
];
const OWN = ["192.0.2.1", "192.0.2.2", "2001:db8::1"];
const OTHERS = ["192.0.2.3", "198.51.100.1", "2001:db8::3", "2001:db8:1::1"];

inNamespaces("the addresses of this machine", {}, () => {
  for (const command of SETUP) execFileSync("ip", command.split(" "));

  for (const nonlocalBind of ["0", "1"]) {
    test(`those without carrier count, and no others, with ip_nonlocal_bind=${nonlocalBind}`, async () => {
      for (const family of ["ipv4", "ipv6"]) writeFileSync(`/proc/sys/net/${family}/ip_nonlocal_bind`, nonlocalBind);

      const all = [...OWN, ...OTHERS];
      const answers = await Promise.all(all.map(isOwnAddress));
      assert.deepEqual(
        all.filter((_, index) => answers[index]),
        OWN,
      );
    });
  }
});
