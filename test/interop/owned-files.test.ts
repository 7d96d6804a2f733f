// Tests the files that a resource owns, with nginx over TLS on three machines that each have their own /etc.

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { requires } from "../lab/requires.ts";
import { NODES, Testbed } from "../lab/testbed.ts";

const skip = requires("namespaces", "../shared/lab", { nginx: "nginx-light", openssl: "openssl", curl: "curl" });

const ADDRESS = "10.77.0.100";
const SITE = "/etc/nginx/conf.d/site.conf";
const [CERTIFICATE, KEY] = ["/etc/ssl/site/site.crt", "/etc/ssl/site/site.key"];
const site = (version) =>
  `server { listen 8443 ssl; ssl_certificate ${CERTIFICATE}; ssl_certificate_key ${KEY}; return 200 "${version} $hostname"; }`;

test("the files of nginx are checked, reloaded, taken back, and follow it to other nodes", { skip }, async (t) => {
  const lab = await Testbed.start(t, "systole");
  const sh = (script, node = "n1") => lab.sh(node, `cd /run; { ${script}\n} 2>&1`);
  const fails = async (script) => {
    const { code, out, err } = await lab.attempt("n1", `cd /run; ${script}`);
    assert.notEqual(code, 0, out);
    return out + err;
  };
  const fetched = () => lab.sh("client", `curl -sSk --noproxy '*' --max-time 5 https://${ADDRESS}:8443/`);
  const served = () => lab.sh("client", `openssl s_client -connect ${ADDRESS}:8443 </dev/null 2>&1 | grep ^subject`);
  const renew = (name) =>
    sh(`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${name} -keyout k -out c`);
  const setSite = (version) => sh(`echo '${site(version)}' >s; systole file set web ${SITE}=s`);
  const everywhere = (text, nodes = NODES) =>
    eventually(async () => {
      for (const node of nodes) await sh(`grep -q '${text}' ${SITE}`, node);
      return true;
    }, `all nodes have ${text}`);
  const master = () => sh("cat /run/nginx.pid");

  for (const node of NODES) await sh("mkdir -p /var/log/nginx", node);
  await renew("first");
  await sh(`systole property set stonith-enabled false
    systole resource create ip ip-address --param address=${ADDRESS}/24 --group site
    systole resource create web nginx --group site --disabled
    systole constraint add site prefers n1
    echo '${site("one")}' >s; systole file set web ${SITE}=s ${CERTIFICATE}=c ${KEY}=k
    systole resource start web --wait`);
  assert.equal(await fetched(), "one n1");
  await everywhere("one");
  const pid = await master();

  await t.test("a certificate and its key change together by a reload, and the key is a secret", async () => {
    await renew("second");
    assert.doesNotMatch(await sh(`systole file set web ${CERTIFICATE}=c ${KEY}=k --plan`), /PRIVATE KEY/);
    let isRenewed = false;
    const renewal = sh(`systole file set web ${CERTIFICATE}=c ${KEY}=k`).finally(() => {
      isRenewed = true;
    });
    while (!isRenewed) assert.equal(await fetched(), "one n1");
    await renewal;
    assert.match(await served(), /second/);
    assert.deepEqual([await master(), await sh(`stat -c %a ${KEY}`)], [pid, "600"]);
    await sh(`systole file get web ${KEY} | cmp - k`);
    assert.doesNotMatch(await sh("systole config export; systole cib query; systole cib history"), /PRIVATE KEY/);
    assert.match(await sh("setpriv --reuid=65534 --regid=65534 --groups=systole systole file list"), /site\.key/);
  });

  await t.test("an undo brings both back", async () => {
    await sh("systole cib undo $(systole cib history | grep -B1 'new version' | tail -2 | cut -d' ' -f1) --yes --wait");
    assert.match(await served(), /first/);
  });

  await t.test("an undo removes a file that the change has added", async () => {
    const added = "/etc/nginx/conf.d/added.conf";
    const { version } = JSON.parse(await sh(`systole file set web ${added}=/dev/null --json`));
    await sh(`systole cib undo ${version.epoch} --yes --wait`);
    for (const node of NODES)
      await eventually(async () => (await lab.attempt(node, `test -e ${added}`)).code === 1, `${node} has removed it`);
  });

  await t.test("a typing error, or a certificate without its key, changes no node", async () => {
    assert.match(
      await fails(`echo 'servr {}' >s; systole file set web ${SITE}=s /etc/nginx/conf.d/new.conf=/dev/null`),
      /servr/,
    );
    await fails(`systole file set web ${CERTIFICATE}=c`);
    for (const node of NODES)
      assert.equal(await sh(`ls -A /etc/nginx/conf.d; grep -c one ${SITE}`, node), "site.conf\n1");
  });

  await t.test("a change that skips the check is taken back when the reload fails", async () => {
    await sh("echo '# mine' >/etc/nginx/conf.d/mine.conf", "n2");
    const added = "/etc/nginx/conf.d/new.conf=s /etc/nginx/conf.d/mine.conf=s";
    assert.match(await fails(`systole file set web ${SITE}=s ${added} --force`), /servr/);
    await everywhere("one");
    const isClean = async (node) => (await lab.attempt(node, "grep -r servr /etc/nginx/conf.d")).code === 1;
    for (const node of NODES) await eventually(() => isClean(node), `${node} has its old files`);
    assert.equal(await sh("cat /etc/nginx/conf.d/mine.conf; rm /etc/nginx/conf.d/mine.conf", "n2"), "# mine");
    assert.deepEqual([await fetched(), await master()], ["one n1", pid]);
  });

  await t.test("a mistake that was made in place is taken back too, and kept beside the file", async () => {
    const output = await fails(`echo 'servr {}' >>${SITE}; systole file set web ${SITE} --force`);
    assert.doesNotMatch(output, /restarted/);
    await sh(`! grep servr ${SITE} && grep servr /etc/nginx/conf.d/.site.conf.* && rm /etc/nginx/conf.d/.site.conf.*`);
    await sh("systole resource reload web");
  });

  await t.test("a full disk fails the reload with its cause, and the service runs on", async () => {
    await sh("mkdir /etc/full; mount -t tmpfs -o size=4k full /etc/full; ! cat /dev/zero >/etc/full/fill");
    assert.match(await fails("systole file set web /etc/full/file=s"), /taken back.*ENOSPC/);
    assert.deepEqual([await fetched(), await master()], ["one n1", pid]);
  });

  await t.test("a file that not everybody may read stays so, and no message quotes it", async () => {
    const auth = "/etc/nginx/conf.d/auth.conf";
    await sh(`echo '# none' >p; chmod 600 p; systole file set web ${auth}=p`);
    assert.equal(await sh(`stat -c %a ${auth}`), "600");
    await fails(`echo 'hunter2hunter2 on;' >p; systole file set web ${auth}=p --force`);
    assert.doesNotMatch(
      await sh("systole events; systole status; systole resource logs web; cat /etc/systole/node.log"),
      /hunter2/,
    );
    await sh(`systole file delete web ${auth} --wait`);

    await sh("mkdir -m 700 /etc/closed; touch /etc/closed/file; ln -s hosts /etc/link");
    for (const path of ["/etc/closed/file", "/etc/link"])
      assert.equal(JSON.parse(await fails(`systole file set web ${path} --json`)).error.code, "bad-value");
  });

  await t.test("an exported configuration has the files, and a preview shows their difference", async () => {
    await sh("systole config export >cluster.ts");
    assert.deepEqual(JSON.parse(await sh("systole config plan cluster.ts --json")).changes, []);
    await sh("sed -i 's/one \\$hostname/two $hostname/' cluster.ts");
    assert.match(await fails("systole config plan cluster.ts"), /^ *\+.*two \$hostname/m);
    await sh("systole config apply cluster.ts --yes --wait");
    assert.equal(await fetched(), "two n1");
  });

  await t.test("a node that has missed a change starts with it, and keeps an edit by hand", async () => {
    await everywhere("two");
    await sh(`echo '# mine' >>${SITE}`, "n3");
    await lab.control("kill", "n3");
    await setSite("three");
    await lab.rejoin();
    await sh("systole resource move site n3 --yes --wait");
    assert.equal(await fetched(), "three n3");
    await sh("grep -q mine /etc/nginx/conf.d/.site.conf.*", "n3");
    assert.doesNotMatch((await lab.attempt("n1", "systole compare")).out, /\.systole-/);
  });

  await t.test("an edit by hand is a problem, whose command adopts it", async () => {
    await sh(`sed -i s/three/four/ ${SITE}`, "n3");
    const find = async () => /systole file set web \S+conf/.exec((await lab.attempt("n1", "systole doctor")).out)?.[0];
    await sh(await eventually(find, "the edit is reported"), "n3");
    assert.equal(await fetched(), "four n3");
    await everywhere("four");
  });

  await t.test("a blank machine gets the files and the key", async () => {
    await lab.control("kill", "n2");
    const token = await eventually(
      async () => /cluster join (\S+)/.exec(await sh("systole fence confirm n2 --yes; systole member replace n2"))?.[1],
      "n2 may be replaced",
    );
    for (const layer of ["etc", "usr", "var"]) rmSync(lab.path("n2", layer), { recursive: true });
    await lab.control("start", "n2");
    await sh(`mkdir -p /var/log/nginx; systole cluster join ${token} --address 10.77.0.2`, "n2");
    await lab.control("launch", "n2");
    await lab.rejoin();

    await sh("systole resource move site n2 --yes --wait");
    assert.equal(await fetched(), "four n2");
  });

  await t.test("nothing is written in maintenance, and a deleted file stays", async () => {
    await sh("systole maintenance on");
    await assert.rejects(setSite("five"), /--force/);
    await sh(`systole file set web ${SITE}=s --force`);
    await lab.attempt("n1", "systole doctor");
    await everywhere("four");
    await sh("systole maintenance off --wait");
    assert.equal(await fetched(), "five n2");

    await sh(`systole file delete web ${SITE} --wait`);
    await everywhere("five");
  });
});
