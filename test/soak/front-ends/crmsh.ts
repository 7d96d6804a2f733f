// The commands of crmsh.

import {
  after,
  atOnce,
  type Chapter,
  change,
  crash,
  failCount,
  has,
  holds,
  lacks,
  omits,
  pair,
  poweredOff,
  prints,
  promoted,
  query,
  refused,
  restarted,
  runs,
  runsOn,
  type Step,
  settled,
  stopped,
  together,
  undisturbed,
} from "./checks.ts";

const DUMMY = "ocf:heartbeat:Dummy";

/** crmsh exits with 0 after many errors. */
const CLEAN = omits(/ERROR/);

const configure = (line: string, ...checks: Step["checks"]): Step => change(`crm configure ${line}`, CLEAN, ...checks);

const CONFIGURATION: readonly Step[] = [
  query("crm ra classes", /^ocf \/ .*heartbeat/m, /^stonith/m),
  query("crm ra info ocf:heartbeat:IPaddr2", /^ip\* \(string\)/m),
  query("crm ra list ocf pacemaker", /\bStateful\b/),
  configure("rsc_defaults resource-stickiness=100", has(`//rsc_defaults//${pair("resource-stickiness", "100")}`)),
  configure("property cluster-recheck-interval=7min", has(`//crm_config//${pair("cluster-recheck-interval", "7min")}`)),
  configure(`primitive p ${DUMMY} op monitor interval=2s`, runs("p")),
  configure("location p-home p 500: n1", runsOn("p", "n1")),
  change(
    `printf 'primitive %s ${DUMMY}\\n' q1 q2 c >more.crm; crm configure load update more.crm`,
    CLEAN,
    runs("q1"),
    runs("q2"),
    runs("c"),
  ),
  configure("group q q1 q2", together("q1", "q2"), has("//group[@id='q']/primitive[2][@id='q2']")),
  configure("clone c-all c", runsOn("c", "n1", "n2", "n3")),
  change(
    "printf '%s\\n' 'primitive m ocf:pacemaker:Stateful' 'clone m-all m meta promotable=true' commit | crm configure",
    CLEAN,
    promoted("m", "n1", "n2", "n3"),
  ),
  configure("colocation q-with-p inf: q p", runsOn("q1", "n1"), runsOn("q2", "n1")),
  configure("order p-then-q Mandatory: p q", has("//rsc_order[@first='p' and @then='q']")),
  refused("crm configure primitive bad ocf:heartbeat:NoSuchAgent", lacks("//primitive[@id='bad']")),
  configure("verify"),
  query("crm configure show", /^primitive p Dummy/m, /^location p-home p 500: n1$/m, /^node 2: n2/m),
  query("crm configure show xml", /<group id="q">/),
  configure("save saved.crm", holds("n1", "grep -q '^group q q1 q2' /run/judge/saved.crm")),
  settled(configure("load update saved.crm", undisturbed("p"))),
];

const STATUS: readonly Step[] = [
  query("crm status", /partition with quorum/, /Online: \[ n1 n2 n3 \]/, /\* p\s.*Started n1/),
  query("crm status full", /Node n1: online/, /Migration Summary:|Operations:/),
  query("crm node show", /^n1\(1\): member/m, /^n3\(3\): member/m),
  query("crm resource status", /\* p\s+\(ocf:heartbeat:Dummy\):\s+Started/, /Clone Set: c-all/),
  query("crm resource status p", /^resource p is running on: n1/m),
  query("crm resource locate c-all", /running on: n1/, /running on: n2/, /running on: n3/),
  query("crm resource scores", /p allocation score on n1: \d+/),
];

const RESOURCES: readonly Step[] = [
  change("crm resource stop q", stopped("q1"), stopped("q2")),
  change("crm -w resource start q", atOnce(runsOn("q2", "n1"))),
  change("crm resource unmanage p", has(`//primitive[@id='p']//${pair("is-managed", "false")}`), undisturbed("p")),
  change("crm resource manage p", has(`//primitive[@id='p']//${pair("is-managed", "true")}`), undisturbed("p")),
  change("crm resource maintenance p on", has(`//primitive[@id='p']//${pair("maintenance", "true")}`)),
  change("crm resource maintenance p off", lacks(`//${pair("maintenance", "true")}`), undisturbed("p")),
  change("crm resource restart q2", restarted("q2"), undisturbed("q1")),
  change("crm resource move p n2", runsOn("p", "n2"), runsOn("q2", "n2")),
  settled(change("crm resource clear p", lacks("//rsc_location[starts-with(@id,'cli-')]"), runsOn("p", "n1"))),
  settled(change("crm resource ban p n1", runs("p", "n1"))),
  change("crm -w resource clear p", atOnce(runsOn("p", "n1"))),
  after(crash("p"), query("crm resource failcount p show n1", /name=fail-count-p\s+value=1/)),
  change("crm resource cleanup p", prints(/Cleaned up p on n1/), lacks(failCount("p")), undisturbed("p")),
  after(crash("p"), change("crm resource refresh p", lacks(failCount("p")), undisturbed("p"))),
  change("crm resource param p set fake two", has(`//primitive[@id='p']/instance_attributes/${pair("fake", "two")}`)),
  query("crm resource param p show fake", /^two$/m),
  settled(
    change(
      "crm resource meta p set priority 3",
      has(`//primitive[@id='p']/meta_attributes/${pair("priority", "3")}`),
      undisturbed("p"),
    ),
  ),
];

const NODES: readonly Step[] = [
  change("crm node standby n3", runsOn("c", "n1", "n2")),
  change("crm node online n3", runsOn("c", "n1", "n2", "n3")),
  change(
    "crm node maintenance n1",
    has("//node[@uname='n1']//nvpair[@name='maintenance' and (@value='on' or @value='true')]"),
  ),
  change("crm node ready n1", has(`//node[@uname='n1']//${pair("maintenance", "off")}`), undisturbed("p")),
  change("crm node attribute n2 set rack 8", has(`//node[@uname='n2']//${pair("rack", "8")}`)),
  change("crm node status-attr n2 set load 3", has(`//node_state[@uname='n2']//${pair("load", "3")}`)),
  // crmsh first asks systemd whether corosync.service is active, so these are the programs that it runs then.
  query("corosync-cfgtool -s", /^Local node ID 1/m, /nodeid:\s+2:\s+connected/),
  query("corosync-quorumtool -s", /^Quorate:\s+Yes/m, /^Nodes:\s+3/m),
  settled(change("crm -F node fence n3", holds("n1", "crm_mon -1 | grep 'OFFLINE: . n3 '"), poweredOff("n3"))),
  // Without a fence device, only the confirmation makes the node clean.
  after(
    async (lab) => {
      await lab.rejoin();
      await lab.sh("n1", "crm_resource -r fence -p pcmk_host_list -v n2; crm_resource --wait");
      await lab.control("kill", "n3");
      await lab.sh("n1", "until crm_mon -1 | grep 'n3: UNCLEAN'; do sleep 0.5; done");
    },
    change("crm -F node clearstate n3", holds("n1", "crm_mon -1 | grep 'OFFLINE: . n3 '")),
  ),
];

const SHADOWS: readonly Step[] = [
  after(
    (lab) => lab.rejoin(),
    change(
      `printf '%s\\n' 'cib new trial' 'configure primitive t ${DUMMY}' 'configure commit' | crm`,
      CLEAN,
      lacks("//primitive[@id='t']"),
    ),
  ),
  query("crm -c trial configure show t", /^primitive t Dummy/m),
  change("crm cib commit trial", runs("t"), undisturbed("p")),
  change("crm cib delete trial; crm cib list", omits(/^trial/m)),
];

const DELETION: readonly Step[] = [
  refused("crm configure delete p", prints(/is running/), undisturbed("p")),
  change("crm -w resource stop p", atOnce(stopped("p"))),
  configure("delete p", lacks("//primitive[@id='p'] | //rsc_order")),
];

export const CRMSH: Chapter = {
  name: "crmsh",
  steps: [...CONFIGURATION, ...STATUS, ...RESOURCES, ...NODES, ...SHADOWS, ...DELETION],
};
