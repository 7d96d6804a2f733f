// Compares what installed agents get from Systole and from a real Pacemaker: the environment of OCF, fence and alert
// agents, and the input of fence agents. Both managers run the same configuration, one after the other, on the same
// machine.

import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { PROGRAM, pairs } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { COROSYNC, CorosyncRing } from "../lab/testbed.ts";

type Variables = Readonly<Record<string, string>>;

const PROXY = "http://127.0.0.1:9";

/** The environment in which both daemons start. Pacemaker also gets there what Systole has in its configuration. */
const DAEMON = `env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin LANG=C.UTF-8 http_proxy=${PROXY} NO_PROXY=overridden`;

/**
 * A shell function that saves an agent's environment in /run/recorded/NAME, at the first call of each name. The lines
 * of `$input` are recorded like variables.
 */
const RECORD = `record() {
  file=/run/recorded/$1
  [ -e "$file" ] && return
  { tr '\\0' '\\n' </proc/$$/environ; echo "user=$(id -un)"; echo "$input" | sed -n 's/^./input &/p'; } >"$file.$$.part"
  mv "$file.$$.part" "$file"
}`;

/** The scripts of three agents that record their calls, by path: an OCF agent, a fence agent and an alert agent. */
const AGENTS = {
  "/usr/lib/ocf/resource.d/lab/recorder": `record "ocf-$1\${OCF_RESKEY_CRM_meta_interval:+-$OCF_RESKEY_CRM_meta_interval}"
case $1 in
  meta-data) echo '<resource-agent name="recorder"><version>1.1</version><parameters><parameter name="colour"><content type="string"/></parameter></parameters><actions><action name="start" timeout="20s"/><action name="stop" timeout="20s"/><action name="monitor" timeout="20s"/></actions></resource-agent>' ;;
  start) touch /run/recorded/.running ;;
  stop) rm -f /run/recorded/.running ;;
  monitor) [ -e /run/recorded/.running ] || exit 7 ;;
esac`,
  "/usr/sbin/fence_recorder": `input=$(cat)
action=$(echo "$input" | sed -n 's/^action=//p')
record "fence-$action"
case $action in
  metadata) echo '<resource-agent name="fence_recorder"><parameters><parameter name="plug"><content type="string"/></parameter><parameter name="ip"><content type="string"/></parameter></parameters><actions><action name="on"/><action name="off"/><action name="reboot"/><action name="status"/><action name="monitor"/><action name="metadata"/></actions></resource-agent>' ;;
  off) touch /run/recorded/.off ;;
  status) if [ -e /run/recorded/.off ]; then echo "Status: OFF"; exit 2; fi ;;
esac`,
  "/usr/share/pacemaker/alerts/recorder": `record "alert-$CRM_alert_kind\${CRM_alert_rsc:+-$CRM_alert_rsc-$CRM_alert_task}"`,
};

const attributes = (id: string, values: Variables, kind = "instance") =>
  `<${kind}_attributes id="${id}-${kind}">${pairs(id, values)}</${kind}_attributes>`;

const CIB = `<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0"><configuration>
<crm_config><cluster_property_set id="options">${pairs("options", { "dc-deadtime": "1s", "startup-fencing": "false" })}</cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
<resources>
<primitive id="power" class="stonith" type="fence_recorder">${attributes("power", { ip: "pdu", pcmk_host_map: "n2:7" })}</primitive>
<primitive id="app" class="ocf" provider="lab" type="recorder">${attributes("app", { colour: "red" })}${attributes("app", { "migration-threshold": "3" }, "meta")}
<operations><op id="app-monitor" name="monitor" interval="1s" timeout="30s"/><op id="app-start" name="start" interval="0" timeout="40s"/></operations></primitive>
</resources>
<constraints/>
<alerts><alert id="note" path="/usr/share/pacemaker/alerts/recorder">${attributes("note", { sender: "lab" })}<recipient id="note-to" value="operator"/></alert></alerts>
</configuration><status/></cib>`;

const NODE = {
  cluster: "lab",
  nodes: [1, 2].map((id) => ({
    id,
    name: `n${id}`,
    votes: 3 - id,
    links: [{ address: "127.0.0.1", port: 7404 + id }],
  })),
  keyFile: "cluster.key",
  persistTimeoutMs: 60_000,
  detectionTimeoutMs: 10_000,
  mainSilenceMs: 60_000,
  agentEnvironment: { https_proxy: PROXY, NO_PROXY: "localhost" },
};

/** The calls that both managers make. */
const CALLS = [
  ...["ocf-meta-data", "ocf-monitor", "ocf-start", "ocf-monitor-1000", "ocf-stop"],
  ...["fence-metadata", "fence-monitor", "fence-off", "alert-resource-app-start", "alert-fencing"],
];

/** The shell commands that drive Pacemaker or Systole. */
interface Manager {
  readonly name: string;
  readonly start: string;
  readonly fence: string;
  readonly stopResource: string;
}

function managers(directory: string): readonly [Manager, Manager] {
  const systole = `${process.execPath} ${PROGRAM}`;
  return [
    {
      name: "pacemaker",
      start: `install -o hacluster -m 600 ${directory}/cib.xml /var/lib/pacemaker/cib; setsid -f ${DAEMON} https_proxy=${PROXY} NO_PROXY=localhost pacemakerd -f`,
      fence: "stonith_admin --fence n2",
      stopResource: "crm_resource --resource app --meta --set-parameter target-role --parameter-value Stopped",
    },
    {
      name: "systole",
      // A cluster first forms with all of its nodes. Then n2 leaves, so that it is absent as under Pacemaker.
      start: `cd ${directory}; ${systole} key new cluster.key
        for node in n1 n2; do setsid -f ${DAEMON} ${systole} node $node.json; done
        for i in $(seq 60); do sleep 2; ${systole} property set dc-deadtime 1s && break; done
        ${systole} stop --socket n2.sock; ${systole} cib apply cib.xml`,
      fence: `${systole} fence n2 --action off --yes`,
      stopResource: `${systole} resource stop app`,
    },
  ];
}

/** Has the manager make all of `CALLS`. Resolves with the variables of each call. */
async function observe(lab: CorosyncRing, manager: Manager): Promise<ReadonlyMap<string, Variables>> {
  const recorded = `${lab.root("n1")}/run/recorded`;
  const log = join(lab.directory, `${manager.name}.log`);
  const called = (...calls: readonly string[]) =>
    eventually(() => calls.every((call) => readdirSync(recorded).includes(call)), `${manager.name} calls ${calls}`, {
      state: () => `${readdirSync(recorded)}\n${readFileSync(log, "utf8")}`,
    });

  await lab.sh("n1", `rm -rf /run/recorded; mkdir -m 777 /run/recorded; { ${manager.start}; } >${log} 2>&1 </dev/null`);
  await called("ocf-monitor-1000", "fence-monitor");
  await lab.sh("n1", `${manager.fence}; ${manager.stopResource}`);
  await called(...CALLS);

  const read = (call: string): Variables => {
    const lines = readFileSync(join(recorded, call), "utf8").matchAll(/^([^=\n]+)=(.*)$/gm);
    return Object.fromEntries([...lines].map(([, name = "", value = ""]) => [name, value]));
  };
  return new Map(CALLS.map((call) => [call, read(call)]));
}

/** The deliberate differences, which docs/operate/ocf-agents.md lists, and Systole's additions. */
const IGNORED = /^((HA|PCMK)_log(facility|file)|SYSTOLE_\w+|HA_SBIN_DIR|HOME|LVM_SUPPRESS_FD_WARNINGS)$/i;
/** Times, versions and sentences: only their presence is compared. */
const VARYING = /^CRM_(alert|notify)_(timestamp\w*|exec_time|node_sequence|version|desc)$|_crm_feature_set$/;
/** Pacemaker reads metadata in its controller, for one resource. Systole reads it once for all resources. */
const IGNORED_IN_METADATA = ["user", "PCMK_service", "OCF_OUTPUT_FORMAT", "OCF_RESOURCE_INSTANCE"];

function comparable(calls: ReadonlyMap<string, Variables>): Record<string, string> {
  const entries = [...calls].flatMap(([call, variables]) =>
    Object.entries(variables)
      .filter(([name]) => !IGNORED.test(name) && !(call === "ocf-meta-data" && IGNORED_IN_METADATA.includes(name)))
      .map(([name, value]) => [
        `${call}: ${name}`,
        VARYING.test(name) ? "" : value.replace(/^\S+\/cluster-tools:/, ""),
      ]),
  );
  return Object.fromEntries(entries);
}

const skip = requires(...COROSYNC, { pacemakerd: "pacemaker" });

test("installed agents get what Pacemaker gives them", { skip }, async (t) => {
  const lab = new CorosyncRing(1, "--no-pacemaker");
  t.after(() => lab.remove());
  writeFileSync(join(lab.directory, "cib.xml"), CIB);
  for (const own of [{ node: "n1" }, { node: "n2", socket: "n2.sock" }])
    writeFileSync(
      join(lab.directory, `${own.node}.json`),
      JSON.stringify({ ...NODE, ...own, stateDirectory: own.node }),
    );
  // The machine shares these directories with the host.
  await lab.sh(
    "n1",
    "for path in /usr/lib/ocf /usr/share/pacemaker/alerts; do mount -t tmpfs -o mode=755 lab $path; done",
  );
  for (const [path, script] of Object.entries(AGENTS)) {
    writeFileSync(join(lab.directory, "agent"), `#!/bin/sh\n${RECORD}\n${script}\n`);
    await lab.sh("n1", `install -D ${lab.directory}/agent ${path}`);
  }

  const [pacemaker, systole] = managers(lab.directory);
  const expected = await observe(lab, pacemaker);
  await lab.sh("n1", "kill -KILL $(pidof pacemakerd /usr/lib/pacemaker/pacemaker-* corosync)");
  const actual = await observe(lab, systole);

  assert.deepEqual(comparable(actual), comparable(expected));
  assert.equal(actual.get("fence-off")?.["PCMK_service"], "pacemaker-fenced");
});
