// The commands of pcs.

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
  on,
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

const AGENTS: readonly Step[] = [
  query("pcs resource standards", /^lsb$/m, /^ocf$/m),
  query("pcs resource providers", /^heartbeat$/m, /^pacemaker$/m),
  query("pcs resource agents ocf:heartbeat", /^IPaddr2$/m),
  query("pcs resource list ocf:heartbeat:IPaddr", /^ocf:heartbeat:IPaddr2 - Manages virtual IPv4/m),
  query("pcs resource describe IPaddr2", /ip \(required\)/, /Default operations:/),
  query("pcs stonith list fence_lab", /^fence_lab - lab fencing/m),
  query("pcs stonith describe fence_lab", /pcmk_host_list/),
];

const CREATION: readonly Step[] = [
  change(
    "pcs resource defaults update resource-stickiness=100",
    has(`//rsc_defaults//${pair("resource-stickiness", "100")}`),
  ),
  change(`pcs resource create a ${DUMMY} op monitor interval=2s`, runs("a")),
  change("pcs constraint location a prefers n1=500", runsOn("a", "n1")),
  change(`pcs resource create b ${DUMMY} --wait=180`, atOnce(runs("b")), prints(/'b' is running on node 'n\d'/)),
  change(`pcs resource create g1 ${DUMMY} --group g`, runs("g1"), has("//group[@id='g']/primitive[@id='g1']")),
  change("pcs resource group add g b", has("//group[@id='g']/primitive[2][@id='b']"), together("g1", "b")),
  change(
    "pcs resource create s ocf:pacemaker:Stateful promotable",
    runsOn("s", "n1", "n2", "n3"),
    promoted("s", "n1", "n2", "n3"),
  ),
  refused(
    `pcs resource create bad ${DUMMY} colour=red`,
    prints(/invalid resource option 'colour'/),
    lacks("//*[@id='bad']"),
  ),
  refused("pcs resource create bad ocf:heartbeat:NoSuchAgent", prints(/not installed/), lacks("//*[@id='bad']")),
];

const STATUS: readonly Step[] = [
  query(
    "pcs status",
    /^Cluster name: lab$/m,
    /Current DC: n\d .*partition with quorum/,
    /Online: \[ n1 n2 n3 \]/,
    /\* a\s.*Started n1/,
  ),
  query("pcs status --full", /Node n2 \(2\): online/, /Node Attributes:/, /master-s\s+: 10/, /Migration Summary:/),
  query("pcs status xml", /<resource id="a" [^>]*role="Started"[^>]*>\s*<node name="n1"/),
  query("pcs status nodes", /^ Online: n1 n2 n3$/m),
  query("pcs status resources", /\* a\s.*Started n1/, /Resource Group: g:/, /Promoted: \[ n\d \]/),
  query("pcs stonith status", /\* fence\s+\(stonith:fence_lab\):\s+Started n\d/),
  query("pcs cluster status", /3 nodes configured/, /7 resource instances configured/),
  query("pcs config", /^Cluster Name: lab$/m, /Corosync Nodes:\n n1 n2 n3/, /Clone: s-clone/, /Node: n1 \(score:500\)/),
  query("pcs resource config a", /Resource: a \(class=ocf provider=heartbeat type=Dummy\)/, /interval=2s/),
  change("pcs cluster verify --full", omits(/error/i)),
  query("pcs quorum status", /^Quorate:\s+Yes/m, /^Total votes:\s+3/m, /^Quorum:\s+2/m, /n1 \(local\)/),
  query("pcs status corosync", /^\s+1\s+1 n1 \(local\)$/m, /^\s+3\s+1 n3$/m),
];

const FILES: readonly Step[] = [
  change("pcs cluster cib work.xml", holds("n1", `grep -q '<primitive [^>]*id="a"' /run/judge/work.xml`)),
  change(
    `pcs -f work.xml resource create f ${DUMMY}`,
    holds("n1", `grep -q '<primitive [^>]*id="f"' /run/judge/work.xml`),
    lacks("//primitive[@id='f']"),
  ),
  change("pcs cluster cib-push work.xml --config", runs("f"), undisturbed("a")),
  change(
    "pcs cluster cib old.xml; cp old.xml new.xml; pcs -f new.xml resource disable f; pcs cluster cib-push new.xml diff-against=old.xml",
    stopped("f"),
  ),
];

const RESOURCES: readonly Step[] = [
  change("pcs resource update a fake=one", has(`//primitive[@id='a']//${pair("fake", "one")}`)),
  settled(
    change("pcs resource meta a priority=5", has(`//primitive[@id='a']//${pair("priority", "5")}`), undisturbed("a")),
  ),
  change("pcs resource op add a monitor interval=7s OCF_CHECK_LEVEL=10", has("//lrm_rsc_op[@id='a_monitor_7000']")),
  change("pcs resource unmanage a", has(`//primitive[@id='a']//${pair("is-managed", "false")}`)),
  change("pcs resource disable a", prints(/'a' is unmanaged/), undisturbed("a")),
  change("pcs resource manage a", stopped("a")),
  change("pcs resource enable a --wait=180", atOnce(runsOn("a", "n1"))),
  change("pcs resource disable g --wait=180", atOnce(stopped("g1")), atOnce(stopped("b"))),
  change("pcs resource enable g", together("g1", "b")),
  settled(
    change("pcs resource restart a", prints(/a successfully restarted/), atOnce(restarted("a")), undisturbed("g1")),
  ),
  change("pcs constraint delete location-a-n1-500", lacks("//rsc_location"), undisturbed("a")),
  change("pcs resource move a n2", atOnce(runsOn("a", "n2")), lacks("//rsc_location")),
  change("pcs resource ban a n2", runs("a", "n2"), prints(/cli-ban-a-on-n2/)),
  change("pcs resource ban a n3 lifetime=PT1H", runsOn("a", "n1"), has("//rsc_location[@rsc='a']//date_expression")),
  settled(change("pcs resource clear a --expired", has("count(//rsc_location)=2"))),
  change("pcs resource clear a", lacks("//rsc_location"), undisturbed("a")),
  change(
    "pcs resource ban s-clone n1 --promoted; pcs resource ban s-clone n2 --promoted",
    promoted("s", "n3"),
    runsOn("s", "n1", "n2", "n3"),
  ),
  change("pcs resource clear s-clone", lacks("//rsc_location")),
  after(crash("a"), query("pcs resource failcount show a", /n1: 1/)),
  query("pcs status", /Failed Resource Actions:\n\s+\* a.* on n1 .*not running/),
  change("pcs resource cleanup a", prints(/Cleaned up a on n1/), lacks(failCount("a")), undisturbed("a")),
  after(
    crash("a"),
    change(
      "pcs resource cleanup a node=n1 operation=monitor interval=2s --strict",
      lacks(`${failCount("a")}[contains(@name,'_2000')]`),
    ),
  ),
  after(
    crash("a"),
    change("pcs resource refresh a", prints(/Cleaned up a on n1/), lacks(failCount("a")), undisturbed("a")),
  ),
];

const CONSTRAINTS: readonly Step[] = [
  change("pcs constraint location a rule score=INFINITY '#uname' eq n3", runsOn("a", "n3")),
  change("pcs constraint colocation add g with a INFINITY", runsOn("g1", "n3"), runsOn("b", "n3")),
  change("pcs constraint order a then g", has("//rsc_order[@first='a' and @then='g']")),
  change("pcs constraint location a rule id=past score=-INFINITY date lt 2001-01-01", undisturbed("a")),
  change("pcs constraint config", prints(/#uname eq n3/, /start a then start g/, /g with a/), omits(/2001/)),
  query("pcs constraint config --all", /Rule \(expired\)/),
  refused("pcs constraint location a prefers n9", prints(/'n9' does not appear to exist/)),
  change("pcs constraint delete colocation-g-a-INFINITY", lacks("//rsc_colocation"), has("//rsc_order")),
  change("pcs constraint ticket add site f", has("//rsc_ticket[@ticket='site']")),
];

const NODES: readonly Step[] = [
  change(
    "pcs property set cluster-recheck-interval=5min",
    has(`//crm_config//${pair("cluster-recheck-interval", "5min")}`),
  ),
  refused("pcs property set no-quorum-policy=sometimes", lacks(`//${pair("no-quorum-policy", "sometimes")}`)),
  query("pcs property config", /cluster-recheck-interval: 5min/, /cluster-name: lab/, /dc-version: 2\.1\.5/),
  change("pcs node standby n3", runs("a", "n3"), runsOn("s", "n1", "n2")),
  query("pcs status nodes", /^ Standby: n3$/m),
  change("pcs node unstandby n3", runsOn("a", "n3"), runsOn("s", "n1", "n2", "n3")),
  on("n2", change("pcs node standby --wait=180", atOnce(runsOn("s", "n1", "n3")))),
  on("n2", change("pcs node unstandby", runsOn("s", "n1", "n2", "n3"))),
  settled(
    change("pcs node maintenance n3", has(`//node[@uname='n3']//${pair("maintenance", "on")}`), undisturbed("a")),
  ),
  change("pcs node unmaintenance n3", lacks("//nvpair[@name='maintenance']"), undisturbed("a")),
  change("pcs property set maintenance-mode=true; pcs resource disable a", undisturbed("a")),
  change(
    "pcs resource enable a; pcs property set maintenance-mode=",
    lacks("//nvpair[@name='maintenance-mode']"),
    undisturbed("a"),
  ),
  change("pcs node attribute n2 rack=7", has(`//node[@uname='n2']//${pair("rack", "7")}`)),
  change("pcs node utilization n2 cpu=4", has(`//node[@uname='n2']/utilization/${pair("cpu", "4")}`)),
  change("pcs alert create path=/bin/true id=note", has("//alert[@id='note' and @path='/bin/true']")),
  change("pcs alert delete note", lacks("//alert")),
];

const FENCING: readonly Step[] = [
  change(
    "pcs stonith create spare fence_lab pcmk_host_list=n3 pcmk_reboot_action=off",
    has("//lrm_resource[@id='spare']/lrm_rsc_op[@operation='start' and @rc-code='0']"),
  ),
  change("pcs stonith level add 1 n3 spare", has("//fencing-level[@target='n3' and @devices='spare']")),
  settled(change("pcs stonith fence n3", poweredOff("n3"), runs("a", "n3"))),
  query("pcs stonith history", /(reboot|turning off) of n3 successful/),
  after((lab) => lab.rejoin(), change("pcs stonith level delete 1 target n3", lacks("//fencing-level"))),
  change("pcs stonith delete spare", lacks("//primitive[@id='spare']")),
  settled(change("pcs stonith fence n3 --off", poweredOff("n3"), runs("a", "n3"))),
  change("pcs stonith history cleanup; pcs stonith history", omits(/of n3 successful/)),
  // Without a fence device, only the confirmation lets the resource move.
  after(
    async (lab) => {
      await lab.rejoin();
      await lab.sh("n1", "pcs stonith update fence pcmk_host_list=n2; crm_resource --wait");
      await lab.control("kill", "n3");
      await lab.sh("n1", "until crm_mon -1 | grep 'n3: UNCLEAN'; do sleep 0.5; done");
    },
    change("pcs stonith confirm n3 --force", runs("a", "n3")),
  ),
];

const DELETION: readonly Step[] = [
  after(
    (lab) => lab.rejoin(),
    change("pcs resource delete g", atOnce(stopped("g1")), atOnce(stopped("b")), lacks("//group | //rsc_order")),
  ),
  change("pcs resource delete s", atOnce(stopped("s")), lacks("//clone")),
  change("pcs resource delete a", atOnce(stopped("a")), lacks("//primitive[@id='a'] | //rsc_location")),
];

export const PCS: Chapter = {
  name: "pcs",
  steps: [...AGENTS, ...CREATION, ...STATUS, ...FILES, ...RESOURCES, ...CONSTRAINTS, ...NODES, ...FENCING, ...DELETION],
};
