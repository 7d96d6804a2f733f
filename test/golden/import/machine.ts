// The fake machine of the import tests: n1, with two networks and host names for some addresses.

import { BACKENDS } from "../../../runtime/migration/import/backends.ts";
import type { ImportOptions } from "../../../runtime/migration/import/convert.ts";
import type { KeepalivedMachine } from "../../../runtime/migration/import/keepalived/machine.ts";
import type { LocalHost } from "../../../runtime/migration/import/local-host.ts";

const HOSTS: Readonly<Record<string, string>> = {
  left: "2001:db8::1 192.0.2.1",
  right: "192.0.2.2 2001:db8::2",
  n1: "192.0.2.1",
  n2: "192.0.2.2",
  n3: "192.0.2.3",
  "db1.example.com": "198.51.100.1",
  "db2.example.com": "198.51.100.2",
  alice: "192.0.2.1",
  bob: "192.0.2.2",
};

export const TEST_MACHINE: LocalHost & KeepalivedMachine = {
  hostName: "n1.example.com",
  addresses: [
    { device: "eth0", address: "192.0.2.1" },
    { device: "eth1", address: "198.51.100.1" },
  ],
  addressesOf: async (name) => (Object.hasOwn(HOSTS, name) ? (HOSTS[name]?.split(" ") ?? []) : []),
  hasFile: (path) => ["/etc/init.d/httpd", "/etc/init.d/postfix", "/etc/ha.d/resource.d/site-script"].includes(path),
  accountOf: (user) => (user === "root" ? { uid: 0, gid: 0 } : user === "nobody" ? { uid: 9, gid: 9 } : undefined),
  fileAt: (path) =>
    /^(\/usr)?(\/local)?\/bin\//.test(path)
      ? { path, mode: 0o755, uid: 0, gid: 0, isFile: true, directories: [], text: undefined }
      : undefined,
  matchingFiles: async () => [],
};

/** `$ --node n2 --address n3=192.0.2.3` */
export function optionsOf(words: string): ImportOptions {
  const address = [...words.matchAll(/--address (\S+?)=(\S+)/g)].map(
    ([, name = "", list = ""]) => [name, list.split(",")] as const,
  );
  const node = /--node (\S+)/.exec(words)?.[1];
  const transport = BACKENDS.find((name) => words.includes(`--transport ${name}`));
  return {
    address: new Map(address),
    ...(node === undefined ? {} : { node }),
    ...(transport === undefined ? {} : { transport }),
  };
}
