// Cuts the power in the middle of a change of files. nginx must then serve one whole version: the committed one.
//
// Each version of the configuration includes /run/VERSION/*. A named pipe there holds nginx's check, and with it the
// trial or the reload on that machine, at the moment when the new files are in place.

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { requires } from "../lab/requires.ts";
import { NODES, Testbed } from "../lab/testbed.ts";

const skip = requires("namespaces", "../shared/lab", { nginx: "nginx-light", openssl: "openssl", curl: "curl" });

const SITE = "/etc/nginx/conf.d/site.conf";
const setVersion = (version) => `cd /run
  openssl req -x509 -newkey ed25519 -nodes -subj /CN=${version} -keyout k -out c 2>/dev/null
  echo 'include /run/${version}/*; server { listen 8443 ssl; return 200 ${version};
    ssl_certificate /etc/ssl/site.crt; ssl_certificate_key /etc/ssl/site.key; }' >s
  systole file set web ${SITE}=s /etc/ssl/site.crt=c /etc/ssl/site.key=k`;

const CUTS = [
  { step: "trial", heldOn: "n1", cut: NODES, isCommitted: false },
  { step: "trial", heldOn: "n1", cut: ["n1"], isCommitted: true },
  { step: "reload", heldOn: "n3", cut: NODES, isCommitted: true },
  { step: "reload", heldOn: "n3", cut: ["n3"], isCommitted: true },
];

test("after a power cut in a change of files, the service has all old files or all new ones", { skip }, async (t) => {
  const lab = await Testbed.start(t, "systole", ["--detection-timeout", "5s"]);
  const served = async () => {
    const get = "curl -vsk --noproxy '*' --max-time 5 https://10.77.0.100:8443/ 2>&1";
    const output = await eventually(() => lab.sh("client", get), "nginx responds");
    return [/subject: CN=(\w+)/.exec(output)?.[1], /v\d\s*$|^v\d/m.exec(output)?.[0].trim()];
  };
  const has = (node, version) =>
    eventually(
      async () => (await lab.attempt(node, `grep -q 'return 200 ${version}' ${SITE}`)).code === 0,
      `${node} has ${version}`,
    );

  for (const node of NODES) await lab.sh(node, "mkdir -p /var/log/nginx");
  await lab.sh(
    "n2",
    `systole property set stonith-enabled false
    systole resource create ip ip-address --param address=10.77.0.100/24 --group site
    systole resource create web nginx --group site --disabled
    systole constraint add site prefers n3
    ${setVersion("v0")}
    systole resource start web`,
  );

  let committed = "v0";
  for (const [at, { step, heldOn, cut, isCommitted }] of CUTS.entries())
    await t.test(`${cut.join(", ")} in the ${step}`, async () => {
      const version = `v${at + 1}`;
      await lab.sh("n2", "systole resource move site n3 --yes --wait; systole resource clear site");
      await lab.sh(heldOn, `mkdir /run/${version}; mkfifo /run/${version}/hold`);
      const change = lab.attempt("n2", setVersion(version));
      await has(heldOn, version);
      await Promise.all(cut.map((node) => lab.control("kill", node)));

      const { code, err } = await change;
      if (cut.length === 1) assert.equal(code, 0, err);
      for (const node of cut) await lab.control("start", node);
      await lab.rejoin();

      if (isCommitted) committed = version;
      assert.deepEqual(await served(), [committed, committed]);
      for (const node of NODES) await has(node, committed);
    });
});
