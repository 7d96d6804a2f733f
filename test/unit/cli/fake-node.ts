// A fake node for CLI tests: the real control socket, backed by a CIB in memory instead of a cluster.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { recordSince } from "../../../runtime/advice/history/availability/totals.ts";
import { statusOfReport } from "../../../runtime/advice/status/status-of-report.ts";
import { testAlert } from "../../../runtime/api/alert-test.ts";
import { fencingBoard } from "../../../runtime/api/fencing-board.ts";
import { type ApiHandlers, openApiServer } from "../../../runtime/api/server.ts";
import type { CliIo } from "../../../runtime/cli/io.ts";
import { runCli } from "../../../runtime/cli/program.ts";
import { membershipOf } from "../../../runtime/client/cluster/membership.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { childNamed, type Element, withAttributes } from "../../../runtime/kernel/cib/element.ts";
import { History } from "../../../runtime/kernel/cib/history.ts";
import { makePatchset } from "../../../runtime/kernel/cib/patchset.ts";
import { durableDocument, versionOf } from "../../../runtime/kernel/cib/version.ts";
import type { ChangeOutcome, ChangeRequest, LogSnapshot, PastChange } from "../../../runtime/kernel/messages.ts";
import { FEATURE_LEVEL } from "../../../runtime/kernel/release.ts";
import { isConfirmation } from "../../../runtime/model/cib/confirmation.ts";
import { didYouMean } from "../../../runtime/model/nearest.ts";
import type { AvailabilityRecord } from "../../../runtime/model/records/availability/record.ts";
import { keepSafetyState, PLUGIN_LOCK } from "../../../runtime/model/records/safety-state.ts";
import { webTokens } from "../../../runtime/model/records/web-tokens.ts";
import { leftBehind } from "../../../runtime/model/status/left-behind.ts";
import { problemText, validateConfiguration } from "../../../runtime/model/validate.ts";
import { eventFilter } from "../../../runtime/node/events/event-history.ts";
import { EventLog } from "../../../runtime/node/events/event-log.ts";
import type { PowerView } from "../../../runtime/node/rpc/power-status.ts";
import { documentAt, historyOf, lastChanges } from "../../../runtime/node/store/history.ts";
import { readStreamBounded } from "../../../runtime/os/bounded-read.ts";
import { SystoleError } from "../../../runtime/os/errors.ts";
import { outputTo } from "../../../runtime/os/terminal.ts";
import { bundledManifest } from "../../../runtime/plugin-host/catalogue/bundled.ts";
import { checkUse } from "../../../runtime/plugin-host/catalogue/use-check.ts";
import type { ApiParams, ApiResult, StatusReport } from "../../../runtime/protocol/control/schema.ts";
import { attributeEdit } from "../../../runtime/services/attributes/edits.ts";
import { stubHandlers } from "../api/stub-handlers.ts";
import { FakePlugins } from "./fake-plugins.ts";

/** Noon, so that no text depends on the day of the test. */
export const NOON_EPOCH_MS = Date.UTC(2026, 10, 22, 12, 0, 0);

export const CIB_TEXT = `<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="7" num_updates="3" have-quorum="1" dc-uuid="1">
<configuration>
<crm_config><cluster_property_set id="options"><nvpair id="options-cluster-name" name="cluster-name" value="shop"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
<resources>
<primitive id="power" class="stonith" type="systole:dummy"><instance_attributes id="power-is"><nvpair id="power-is-directory" name="directory" value="/var/lib/power"/></instance_attributes></primitive>
<primitive id="web" class="ocf" provider="systole" type="process"><instance_attributes id="web-is"><nvpair id="web-is-program" name="program" value="/usr/bin/shop"/></instance_attributes><meta_attributes id="web-meta"><nvpair id="web-meta-threshold" name="migration-threshold" value="3"/></meta_attributes><operations><op id="web-monitor" name="monitor" interval="10s" timeout="20s"/></operations></primitive>
<group id="desk"><primitive id="basket" class="ocf" provider="systole" type="dummy"/><primitive id="till" class="ocf" provider="systole" type="dummy"/></group>
<clone id="database-clone"><meta_attributes id="database-meta"><nvpair id="database-meta-p" name="promotable" value="true"/></meta_attributes><primitive id="database" class="ocf" provider="systole" type="stateful"/></clone>
</resources>
<constraints/>
</configuration>
<status>
<node_state id="1" uname="n1" systole-version="0.1.0" in_ccm="true" crmd="online" join="member" expected="member"><transient_attributes id="1"><instance_attributes id="status-1"><nvpair id="status-1-f" name="fail-count-web#monitor_10000" value="1"/><nvpair id="status-1-l" name="last-failure-web#monitor_10000" value="1795348740"/></instance_attributes></transient_attributes>
<lrm id="1"><lrm_resources>
<lrm_resource id="web" class="ocf" provider="systole" type="process"><lrm_rsc_op id="web_last_0" operation="start" interval="0" call-id="4" rc-code="0" op-status="0" transition-key="3:1:0:x" last-rc-change="1795348700"/><lrm_rsc_op id="web_last_failure_0" operation="monitor" interval="10000" call-id="2" rc-code="7" op-status="0" transition-key="4:1:0:x" last-rc-change="1795348740" exec-time="12" exit-reason="process 4711 has gone"/></lrm_resource>
<lrm_resource id="database" class="ocf" provider="systole" type="stateful"><lrm_rsc_op id="database_last_0" operation="promote" interval="0" call-id="9" rc-code="0" op-status="0" transition-key="5:1:0:x"/></lrm_resource>
</lrm_resources></lrm></node_state>
<node_state id="2" uname="n2" systole-version="0.0.9" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="2"><lrm_resources>
<lrm_resource id="database" class="ocf" provider="systole" type="stateful"><lrm_rsc_op id="database_last_0" operation="start" interval="0" call-id="9" rc-code="0" op-status="0" transition-key="5:1:0:x"/></lrm_resource>
<lrm_resource id="basket" class="ocf" provider="systole" type="dummy"><lrm_rsc_op id="basket_last_0" operation="start" interval="0" call-id="5" rc-code="0" op-status="0" transition-key="5:1:0:x"/></lrm_resource>
<lrm_resource id="till" class="ocf" provider="systole" type="dummy"><lrm_rsc_op id="till_last_0" operation="start" interval="0" call-id="-1" rc-code="193" op-status="-1" transition-key="5:1:0:x"/></lrm_resource>
</lrm_resources></lrm></node_state>
<node_state id="3" uname="n3" in_ccm="false" crmd="offline" join="down" expected="down"/>
</status></cib>`;

/** n1 is healthy; n2 has a full disk, clock skew and an older release; n3 does not respond. */
const HEALTH_CHECKS = [
  { node: "n1", answer: { version: "0.1.0", findings: [], clockAheadMs: 0 } },
  {
    node: "n2",
    answer: {
      version: "0.0.9",
      findings: [
        {
          code: "space-low",
          topic: "space" as const,
          text: "Only 3 MiB are free where /state is.",
          command: "df -h /state",
        },
      ],
      clockAheadMs: -2_340,
    },
  },
  { node: "n3" },
];

const NODES = [1, 2, 3].map((id) => ({ id, name: `n${id}` }));
const BMC = { device: "power", type: "systole:redfish" };
/** n1 can be fenced by its own BMC and a rack's PDU, n2 by its BMC from one node, and n3 by no device. */
const POWER_VIEWS: readonly PowerView[] = [
  {
    from: 1,
    self: { uuid: "4c4c4544-0051-3010-8052-b4c04f4e3132" },
    readings: [{ ...BMC, node: "n2", problem: "The BMC at 192.0.2.12 is busy or starting (503).", tookMs: 3_012 }],
  },
  {
    from: 3,
    self: {},
    readings: [
      { ...BMC, node: "n1", power: "on", tookMs: 14, machine: { uuid: "4C4C4544-0051-3010-8052-B4C04F4E3132" } },
      { ...BMC, node: "n2", power: "on", tookMs: 16 },
      { node: "n1", device: "rack", type: "fence_apc_snmp", power: "unknown", tookMs: 9 },
    ],
  },
  { from: 2, readings: undefined, self: {} },
];

/** Accepts every alert except those to port 9. */
const ALERTING: Omit<Parameters<typeof testAlert>[0], "host"> = {
  config: { cluster: "shop", self: { id: 1, name: "n1" } },
  plugins: {
    call: async (_kind, call) =>
      "sink" in call && call.sink.recipient?.includes(":9/")
        ? { outcome: "error", reason: "Nobody listens there." }
        : { outcome: "done" },
  },
};

/** The result of one command line. */
export interface CommandResult {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

export interface RunOptions {
  readonly terminal?: boolean;
  readonly columns?: number;
  readonly env?: Readonly<Record<string, string>>;
  readonly stdin?: string | Uint8Array;
  /** The user's reply to a prompt; makes the input a terminal. */
  readonly answer?: string;
  /** Called with each output; may abort as Ctrl-C does. */
  readonly onOut?: (text: string, interrupt: () => void) => void;
  /** Called with all error output and prompts so far. */
  readonly onErr?: (text: string, interrupt: () => void) => void;
}

/** Runs a command line in this process. */
export async function systole(words: readonly string[], options: RunOptions = {}): Promise<CommandResult> {
  let out = "";
  let err = "";
  const interrupt = new AbortController();
  const outIsTerminal = options.terminal ?? false;
  const output = outputTo({
    outIsTerminal,
    writeOut(text) {
      out += text;
      options.onOut?.(out, () => interrupt.abort());
    },
    writeErr(text) {
      err += text;
      options.onErr?.(err, () => interrupt.abort());
    },
  });
  const io: CliIo = {
    ...output,
    env: { LANG: "C.UTF-8", ...options.env },
    outIsTerminal,
    columns: options.columns ?? 100,
    rows: 30,
    inIsTerminal: options.answer !== undefined,
    ask: async (question) => {
      err += `${question}\n`;
      return options.answer;
    },
    readStdin: (maxBytes) => {
      const { stdin = "" } = options;
      return readStreamBounded(Readable.from([Buffer.from(stdin)]), maxBytes);
    },
    interrupted: () => interrupt.signal,
    exit: (code) => {
      throw new Error(`exit ${code}`);
    },
  };
  const code = await runCli(words, io);
  return { code, out, err };
}

/** A node's CIB, and the requests that it has received. */
export class FakeNode {
  described: ApiResult<"plugin-list">["plugins"] = PLUGINS;
  askAgent: (request: ApiParams<"agent-request">) => ApiResult<"agent-request"> = () => ({ outcome: "done", text: "" });
  cib: Element = parseXml(CIB_TEXT);
  history: readonly PastChange[] = [];
  /** The fencing history. */
  fences: StatusReport["fencingHistory"] = [
    {
      target: "n3",
      action: "off",
      state: "done",
      device: "power",
      by: "n1",
      epochMs: NOON_EPOCH_MS - 60_000,
      durationMs: 212,
    },
  ];
  /** By default it begins after all events, as on a node that has just been upgraded. */
  record: AvailabilityRecord = { sinceEpochMs: Date.now(), services: [], incidents: [] };
  readonly requests: unknown[] = [];
  readonly events = new EventLog();
  readonly plugins = new FakePlugins();
  /** Outcomes to return for the next changes, instead of applying them. */
  readonly outcomes: ChangeOutcome[] = [];
  /** Called before a change is validated. */
  beforeChange: () => void = () => {};
  onRequest: () => void = () => {};
  editStatus: (report: StatusReport) => StatusReport = (report) => report;
  editOverview: (status: ApiResult<"overview">) => ApiResult<"overview"> = (status) => status;
  machines: ApiResult<"checkup">["nodes"] = HEALTH_CHECKS;
  /** Default: that of `POWER_VIEWS`. */
  board: ApiResult<"fencing"> | undefined;
  readonly socket: string;
  readonly #directory = mkdtempSync(join(tmpdir(), "systole-cli-"));
  #close: () => Promise<void> = async () => {};

  constructor() {
    this.socket = join(this.#directory, "s.sock");
    // Cleans up even if a test fails before it stops the node.
    process.once("exit", this.#remove);
  }

  readonly #remove = (): void => {
    process.off("exit", this.#remove);
    rmSync(this.#directory, { recursive: true, force: true });
  };

  static async start(): Promise<FakeNode> {
    const node = new FakeNode();
    const hello = { version: "0.1.0", cluster: "shop", node: "n1", pid: 1, startedEpochMs: 0 };
    const onError = (error: unknown): void => {
      throw error;
    };
    const options = { path: node.socket, hello, handlers: node.handlers(), events: node.events, onError };
    const server = await openApiServer(options);
    node.#close = () => server.close();
    node.events.add({
      epochMs: NOON_EPOCH_MS,
      kind: "view",
      code: "view",
      text: "n1, n2 form view 4",
      severity: "info",
    });
    return node;
  }

  async stop(): Promise<void> {
    try {
      await this.#close();
    } finally {
      this.#remove();
    }
  }

  /** Runs a command line against this node. */
  run(line: string, options: RunOptions = {}): Promise<CommandResult> {
    return this.type(
      line.split(" ").filter((word) => word !== ""),
      options,
    );
  }

  /** Like `run`, with arguments that may contain spaces. */
  type(words: readonly string[], options: RunOptions = {}): Promise<CommandResult> {
    return systole(words, { ...options, env: { SYSTOLE_SOCKET: this.socket, ...options.env } });
  }

  /** Sets a property as a concurrent client would, which raises the epoch. */
  setProperty(name: string, value: string): void {
    const set = [{ name: "configuration" }, { name: "crm_config" }, { name: "cluster_property_set", id: "options" }];
    const path = [...set, { name: "nvpair", id: name }];
    const edited = applyEdits(this.cib, [{ edit: "set", path, attributes: { name, value } }]);
    if (!edited.ok) throw new Error(edited.reason);
    this.cib = withAttributes(edited.cib, { epoch: `${versionOf(this.cib).epoch + 1}` });
  }

  /** Sets or removes the transient attribute of `stop --keep-services`. */
  setKeeping(node: string, value: string | null): void {
    const edit = attributeEdit(this.cib, node.slice(1), "maintenance", value);
    const edited = applyEdits(this.cib, edit === undefined ? [] : [edit]);
    if (edited.ok) this.cib = edited.cib;
  }

  get stored(): LogSnapshot {
    const incarnations = [1, 2].map((id) => ({ id, incarnation: 1 }));
    const numbers = { primaryNumber: 4, adoptedPrimary: 4, promisedPrimary: 4, index: this.history.length };
    const position = { ...numbers, promisedMembers: incarnations, intact: true, empty: false };
    return { cib: durableDocument(this.cib), position, recentRequests: [], history: this.history };
  }

  handlers(): ApiHandlers {
    return stubHandlers({
      status: () => this.editStatus(this.#status()),
      membership: () => membershipOf(this.#status()),
      overview: () => this.editOverview(statusOfReport(this.#status())),
      "cib-query": () => ({ version: versionOf(this.cib), element: this.cib }),
      "cib-history": ({ limit }) => ({ changes: historyOf(this, limit) }),
      "cib-document": ({ number }) => documentAt(this, number),
      backup: () => ({ cluster: "shop", primary: true, snapshot: this.stored }),
      "cib-change": ({ change }) => this.#change(change),
      request: ({ request }) => {
        this.requests.push(request);
        this.onRequest();
        if (request.request === "fence" && request.node === "n1") {
          return { outcome: "refused", code: "no-device", reason: "No fence device is configured for n1. Add one." };
        }
        if (request.request === "attribute" && request.name === "maintenance") {
          this.beforeChange();
          this.setKeeping(request.node, request.value);
        }
        return { outcome: "done", text: `Done: ${request.request}.` };
      },
      "agent-request": (request) => this.askAgent(request),
      "plugin-list": () => ({ plugins: this.described }),
      "plugin-describe": ({ name }) => {
        const plugins = this.described.filter((plugin) =>
          [plugin.name, plugin.reference, `stonith:${plugin.reference}`].includes(name),
        );
        if (plugins.length > 0 || !name.includes("systole:")) return { plugins };
        const hint = didYouMean(
          name.replace(/.*:/, ""),
          this.described.map((plugin) => plugin.name),
        );
        throw new SystoleError("not-found", `There is no plugin "${name}" on this node.${hint}`);
      },
      "plugin-offer": (params) => this.plugins.offer(params),
      "plugin-version": ({ sha512 }) => ({ plugins: this.plugins.described.filter(({ file }) => file === sha512) }),
      "plugin-drop-in": () => Promise.reject(new Error("The fake node has no drop-ins.")),
      "plugin-reload": () => Promise.reject(new Error("The fake node trusts no plugin.")),
      "plugin-verify": () => this.plugins.verify(this.cib),
      // Nothing is ever called here.
      "plugin-calls": ({ after }) => (after === undefined ? { calls: [], last: 0 } : new Promise(() => undefined)),
      "plugin-prove": (wish) => this.plugins.prove(wish),
      "cib-check": async ({ configuration }) => ({
        problems: await checkUse(configuration, bundledManifest),
      }),
      events: (question) => {
        const events = this.events
          .recent(Number.POSITIVE_INFINITY)
          .filter(eventFilter(question))
          .slice(-question.limit);
        return { events, silent: ["n3"] };
      },
      "web-tokens": () => ({ ...webTokens(this.cib), hasQuorum: true }),
      availability: ({ sinceEpochMs }) => recordSince(this.record, sinceEpochMs),
      links: () => ({ transport: "udp", nodes: [] }),
      checkup: () => ({ nodes: this.machines }),
      "alert-test": async ({ id }) => ({ sent: await testAlert({ host: this, ...ALERTING }, id) }),
      accounts: () => ({ nodes: [{ node: "n1", files: [{ name: "log.txt", text: "started\n" }] }, { node: "n2" }] }),
      fencing: () => this.board ?? fencingBoard(NODES, POWER_VIEWS, this.cib),
      "start-override": ({ who }) => {
        this.requests.push({ request: "start-override", who });
        return { accepted: true };
      },
      "secret-get": () => ({ value: "x" }),
      "secret-list": () => ({ secrets: [], hasQuorum: true }),
      "member-add": () => ({ id: 4, nodes: [], absent: [] }),
      shutdown: () => {
        setImmediate(() => void this.#close());
        return { accepted: true };
      },
    });
  }

  #change(change: ChangeRequest): ChangeOutcome {
    const hasEffect = !isConfirmation(change.edits);
    if (hasEffect) {
      this.requests.push(change);
      this.beforeChange();
      const ready = this.outcomes.shift();
      if (ready !== undefined) return ready;
    }

    const version = versionOf(this.cib);
    if (change.base !== undefined && change.base.epoch !== version.epoch) {
      return { outcome: "refused", code: "stale", reason: "The configuration has changed since." };
    }
    if (!hasEffect) return { outcome: "done", version };

    const edited = applyEdits(this.cib, change.edits);
    if (!edited.ok) return { outcome: "refused", code: edited.code, reason: edited.reason };
    // As on a real coordinator, a whole configuration does not replace the cluster's records.
    const isWhole = change.edits.some(({ edit }) => edit === "replace-configuration");
    const cib = isWhole ? keepSafetyState(edited.cib, this.cib, ({ kind }) => kind === PLUGIN_LOCK).cib : edited.cib;
    const next = childNamed(cib, "configuration");
    const problem = next && validateConfiguration(next).find((one) => one.severity === "error");
    if (problem) return { outcome: "refused", code: problem.code, reason: problemText(problem) };
    const before = durableDocument(this.cib);
    this.cib = withAttributes(cib, { epoch: `${version.epoch + 1}`, num_updates: "0" });
    const after = durableDocument(this.cib);
    const { why, id: requestId } = change;
    const at = { index: this.history.length + 1, primaryNumber: 1, epochMs: NOON_EPOCH_MS, durable: true };
    const entry = { ...at, requestId, who: "anna@desk", why, patchset: makePatchset(before, after) };
    const history = new History(this.history);
    history.add(entry, before, after);
    this.history = history.changes;
    this.events.changed();
    return { outcome: "done", version: versionOf(this.cib) };
  }

  #status(): StatusReport {
    const view = {
      id: { number: 4, proposer: 1 },
      members: [1, 2].map((id) => ({
        id,
        incarnation: 1,
        primaryNumber: 3,
        seniority: 1,
        featureLevel: FEATURE_LEVEL,
      })),
      departures: [{ id: 3, incarnation: 1, cause: "left" as const }],
    };
    const reason = "Quorum: 2 of 3 expected votes are here and 2 are needed.";
    const good = { quorate: true, primary: true, established: true, primaryNumber: 4, missing: [] };
    return {
      cluster: "shop",
      node: {
        id: 1,
        name: "n1",
        incarnation: 1,
        pid: 1,
        startedEpochMs: 0,
        version: "0.1.0",
        featureLevel: FEATURE_LEVEL,
      },
      epochMs: NOON_EPOCH_MS,
      nodes: [1, 2, 3].map((id) => ({ id, name: `n${id}`, votes: 1 })),
      standing: { view, coordinator: 1, ...good, votes: 2, expectedVotes: 3, reason },
      cib: this.cib,
      ...lastChanges(
        this,
        leftBehind(this.cib, NOON_EPOCH_MS).flatMap(({ element }) => element ?? []),
      ),
      transport: { name: "udp", links: ["127.0.0.1 port 1"], peers: [] },
      inFlight: [],
      plugins: { confinement: "sandboxed", held: "Deno", used: [] },
      operations: [{ what: "start of till on n2", sinceMs: 1500 }],
      transition: {
        number: 12,
        actions: 8,
        confirmed: 3,
        reason: "till was to be started.",
        moves: [{ resource: "till", from: "n1", to: "n2", step: "starting" }],
      },
      fencingHistory: this.fences,
      quorum: { neededVotes: 2, twoNode: false, waitForAll: false, autoTieBreaker: false },
      acceptsLoss: false,
      longestLagMs: 0,
      stateDirectory: "/var/lib/systole",
      stopping: false,
    };
  }
}

const DESCRIBED = { origin: "bundled", trust: "in-process, trusted", api: 1, permissions: {}, timeouts: {} } as const;

const PLUGINS = [
  {
    kind: "resource-agent" as const,
    name: "process",
    reference: "ocf:systole:process",
    summary: "Runs a program and watches it",
    file: "plugins/agents/process.mjs",
    ...DESCRIBED,
    verbs: ["monitor", "start", "stop"],
    parameters: [
      { name: "program", description: "Path of the program", type: "string", required: true },
      { name: "arguments", description: "Its arguments", type: "words", required: false, default: "" },
    ],
    permissions: { daemon: ["{program}"] },
    timeouts: { start: "20s" },
  },
  ...(["resource-agent", "fence-device"] as const).map((kind) => ({
    kind,
    name: "dummy",
    reference: kind === "fence-device" ? "systole:dummy" : "ocf:systole:dummy",
    summary: "Does nothing, for tests",
    file: "plugins/dummy.mjs",
    ...DESCRIBED,
    verbs: ["monitor"],
    parameters: [],
  })),
  {
    ...DESCRIBED,
    kind: "unknown" as const,
    name: "broken",
    reference: "",
    summary: "",
    file: "./agents/broken.ts",
    origin: "configured" as const,
    verbs: [],
    parameters: [],
    problem: {
      code: "plugin-kind",
      text: "Plugin ./agents/broken.ts exports no plugin by default. Export by default what defineResourceAgent, defineFenceDevice or defineTransport returned.",
    },
  },
];
