// The service that maintains the roster: the replicated list of the cluster's nodes (docs/internals/roster.md).
//
// On every node, it keeps the peers, the configuration file and the key in line with the replicated log. On the
// coordinator, it also changes the roster. Every step follows from committed state, so an interrupted change resumes by
// itself. An announcement tells the nodes outside the view of the roster. An era begins with each restore or recovery
// (announced.ts).

import type { Element } from "../../kernel/cib/element.ts";
import { ERA_ANNOUNCEMENT_MS } from "../../kernel/cib/later-era.ts";
import type { EventCode } from "../../kernel/event-codes.ts";
import { earliest, type Machine, type Tick } from "../../kernel/machine.ts";
import type { NodeId, View } from "../../kernel/membership/view.ts";
import type { ChangeOutcome, ChangeRequest, LogPosition, QuorumState } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import type { QuorumConfig } from "../../kernel/quorum/types.ts";
import { configSection } from "../../model/cib/sections.ts";
import { entryOf, isSameList, type NodeList } from "../../model/node-list.ts";
import { keyStateOf, type Roster, replacementOf, rosterOf } from "../../model/records/roster.ts";
import { nodeName } from "../../model/values/wording.ts";
import { votersText } from "../controller/voters.ts";
import type { ClusterEvent, RequestAnswer, RequestOutcome } from "../messages.ts";
import type { UntimedEvent } from "../node-events.ts";
import {
  type Announcement,
  announcementOf,
  eraOfRoster,
  isOfLaterEra,
  isRemovalBinding,
  lostAddressWarnings,
  mergeAnnouncement,
  type RosterKnowledge,
  rankOf,
} from "./announced.ts";
import type {
  Contact,
  Decision,
  NodeFiles,
  RosterHostEffect,
  RosterHostInput,
  RosterMessage,
  RosterOrder,
  RosterRequest,
  Route,
} from "./contract.ts";
import { automaticChange, commandedChange, type DecisionInput } from "./coordinator.ts";
import { keyOrder, LEARN_TIMEOUT_MS } from "./key-changes.ts";
import { rulesOrder } from "./mode-changes.ts";
import { isRetired } from "./node-changes.ts";
import { contactsOf, entriesToWrite, type ListSources, notifiedNodes, ownNodes, viewVotes } from "./own-list.ts";

/** Interval for announcements in the first era, and for retries of a failed write or change. */
export const RETRY_MS = 3_000;

export interface RosterConfig {
  readonly self: NodeId;
  readonly nodes: readonly { readonly id: NodeId; readonly name: string }[];
  readonly runId: string;
  /** The position of the stored log. */
  readonly position?: () => LogPosition;
  readonly quorum: (cib: Element) => QuorumConfig;
  /** On the coordinator: the CIB including uncommitted status. */
  readonly workingCib: () => Element | undefined;
  readonly isFencing: (node: string) => boolean;
}

export type RosterInput =
  | Tick
  | RosterHostInput
  | (RosterMessage & { readonly from: NodeId })
  | { readonly type: "cib"; readonly cib: Element }
  | { readonly type: "standing"; readonly standing: QuorumState }
  | { readonly type: "request"; readonly from: NodeId; readonly request: RosterRequest }
  | { readonly type: "answer"; readonly requestId: string; readonly outcome: ChangeOutcome };

export type RosterEffect =
  | RosterHostEffect
  | { readonly type: "send"; readonly to: NodeId; readonly message: RosterMessage }
  | { readonly type: "change"; readonly request: ChangeRequest }
  | RequestAnswer
  | { readonly type: "event"; readonly event: UntimedEvent }
  /** This node was removed from the cluster, and exits. */
  | { readonly type: "self-terminate"; readonly code: EventCode; readonly text: string };

type PendingCommand = Extract<RosterInput, { type: "request" }>;
type HostState = Extract<RosterHostInput, { report: "files" }>;

interface UsedNodes {
  readonly sources: ListSources;
  readonly nodes: NodeList;
  readonly removed: NodeList;
  readonly contacts: readonly Contact[];
}

interface PendingChange {
  readonly request: ChangeRequest;
  readonly view: View | undefined;
  readonly isRoutine: boolean;
  readonly pending: PendingCommand | undefined;
}

export class RosterService implements Machine<RosterInput, RosterEffect> {
  readonly #config: RosterConfig;
  #cib: Element;
  #quorumState: QuorumState | undefined;
  #host: HostState | undefined;
  #effects: RosterEffect[] = [];
  #nowMs = 0;
  /** The roster of the last primary view. */
  #committed: Roster | undefined;
  #announced: Announcement | undefined;
  #era: RosterKnowledge["era"];
  /** What the last `use-votes` order was derived from. */
  #votesSource: string | NodeList | undefined;
  /** The last `use-nodes` order, and its inputs. */
  #used: UsedNodes | undefined;
  /** Why the host has refused that order, and when it is repeated. */
  #useProblem: string | undefined;
  #useRetryMs: number | undefined;
  /** An order for the files is pending. */
  #isWriting = false;
  #lastWrite: RosterOrder["order"] | undefined;
  #writeProblem: string | undefined;
  #writeRetryMs: number | undefined;
  #routes: Route[] = [];
  /** The roster's version when no write was last pending. */
  #followedVersion: number | undefined;
  #reportedIn: readonly unknown[] = [];
  #announceMs: number | undefined;
  readonly #warnings = new Set<string>();

  // Coordinator state, from here on.
  readonly #files = new Map<NodeId, NodeFiles>();
  #pending: PendingCommand[] = [];
  #change: PendingChange | undefined;
  #changeRetryMs: number | undefined;
  #changes = 0;
  #learnUntilMs: number | undefined;
  /** No input of the last decision has changed since. */
  #isDecided = false;

  constructor(config: RosterConfig, cib: Element) {
    this.#config = config;
    this.#cib = cib;
    this.#era = eraOfRoster(config.position?.());
  }

  deadlineMs(): number | undefined {
    const learnMs =
      this.#learnUntilMs !== undefined && this.#learnUntilMs > this.#nowMs ? this.#learnUntilMs : undefined;
    return earliest(this.#useRetryMs, this.#writeRetryMs, this.#announceMs, this.#changeRetryMs, learnMs);
  }

  step(input: RosterInput, nowMs: number): RosterEffect[] {
    this.#effects = [];
    this.#nowMs = nowMs;
    if (nowMs >= (this.#writeRetryMs ?? nowMs)) this.#writeRetryMs = undefined;
    if (nowMs >= (this.#changeRetryMs ?? nowMs)) this.#changeRetryMs = undefined;
    this.#handle(input);
    if (this.#host !== undefined) {
      this.#follow(this.#host);
      this.#report(this.#host.files);
      this.#announce(this.#host);
      this.#coordinate(this.#host);
    }
    return this.#effects;
  }

  /** The nodes that this one talks to, including itself. */
  get nodes(): NodeList {
    return this.#used?.nodes ?? [];
  }

  get #isPrimary(): boolean {
    return this.#quorumState?.established === true && this.#quorumState.primary;
  }

  get #roster(): Roster | undefined {
    return rosterOf(this.#cib);
  }

  get #knowledge(): RosterKnowledge {
    return { roster: this.#roster, era: this.#era, announced: this.#announced };
  }

  #handle(input: RosterInput): void {
    const before = this.#cib;
    if (input.type === "cib") this.#cib = input.cib;
    else if (input.type === "standing") this.#setQuorumState(input.standing);
    else if (input.type === "node-files") this.#files.set(input.from, input.files);
    else if (input.type === "request") this.#pending.push(input);
    else if (input.type === "answer") this.#onResponse(input.requestId, input.outcome);
    else if (input.type === "roster") this.#fromHost(input);
    // A status change matters only while an unlisted node waits to be down.
    const isSame = configSection(this.#cib, "crm_config") === configSection(before, "crm_config");
    if (input.type !== "cib" || !isSame || this.#hasUnlistedNode()) this.#isDecided = false;
  }

  #hasUnlistedNode(): boolean {
    const file = this.#host?.files.nodes ?? [];
    return this.#roster?.nodes.some(({ id }) => entryOf(file, id) === undefined) === true;
  }

  #setQuorumState(quorumState: QuorumState): void {
    if (quorumState.view !== this.#quorumState?.view && !quorumState.established) {
      this.#files.clear();
      this.#announceMs = undefined;
    }
    this.#quorumState = quorumState;
    if (quorumState.established) this.#era = eraOfRoster(this.#config.position?.(), quorumState);
  }

  #fromHost(input: RosterHostInput): void {
    if (input.report === "files") {
      if (input.order === "use-nodes") this.#onNodesUsed(input.problem);
      else if (input.order !== undefined) this.#onWritten(input.problem);
      this.#host = input;
    } else if (input.report === "routes") {
      this.#routes = input.routes;
    } else if (input.report === "removed-node-runs") {
      this.#notifyRemoved(input.node);
    } else if (input.report === "removed") {
      if (!this.#isPrimary && isRemovalBinding(this.#knowledge, input))
        this.#selfTerminate(
          `${nodeName(this.#config.nodes, input.by)} says that this node was removed from the cluster, or replaced`,
        );
    } else if (!this.#isPrimary || isOfLaterEra(this.#knowledge, input.announcement)) {
      // A member of a primary view has the log of its own era, so only an announcement of a later era can be news to
      // it.
      this.#announced = mergeAnnouncement(this.#knowledge, input.announcement);
    } else {
      for (const text of lostAddressWarnings(this.#roster, input.announcement)) this.#warnOnce(text);
    }
  }

  #onNodesUsed(problem: string | undefined): void {
    if (problem !== undefined && problem !== this.#useProblem)
      this.#event("files-unwritten", "error", `This node cannot use its new addresses, and keeps trying. ${problem}`);
    this.#useProblem = problem;
    this.#useRetryMs = problem === undefined ? undefined : this.#nowMs + RETRY_MS;
  }

  #onWritten(problem: string | undefined): void {
    if (problem !== undefined && problem !== this.#writeProblem)
      this.#event("files-unwritten", "error", `This node cannot update its files: ${problem}. It keeps trying.`);
    this.#writeProblem = problem;
    if (problem !== undefined) this.#writeRetryMs = this.#nowMs + RETRY_MS;
    this.#isWriting = false;
  }

  #warnOnce(text: string): void {
    if (!this.#warnings.has(text)) this.#event("nodes-changed", "warning", text);
    this.#warnings.add(text);
  }

  /**
   * Tells a removed or replaced machine that it must stop. This also happens without quorum, because that machine may
   * have formed a separate view with voters that this node needs.
   */
  #notifyRemoved(node: NodeId): void {
    const roster = this.#roster;
    if (roster === undefined || !(entryOf(this.#used?.removed ?? [], node) ?? replacementOf(roster, node))) return;
    const { era, version } = rankOf(this.#knowledge);
    this.#order({ order: "notify-removed", node, era, ...(this.#isPrimary ? {} : { version }) });
  }

  // --- every node ---

  /**
   * Brings this node in line with the roster: its peers and votes at once, and in a primary view also its files, by one
   * write at a time.
   */
  #follow({ files, takesPeers }: HostState): void {
    const { self } = this.#config;
    const roster = this.#roster;
    if (this.#isPrimary && roster !== undefined) {
      const isChanged = roster.version !== this.#committed?.version;
      if (isChanged || !isOfLaterEra(this.#knowledge, this.#announced)) this.#announced = undefined;
      this.#committed = roster;
    }
    const isCommitted = roster !== undefined && roster.version === this.#committed?.version;
    const sources = { ...this.#knowledge, self, file: files.nodes, isCommitted, takesPeers };
    this.#useNodes(sources);
    this.#retryUseNodes();
    this.#useVotes(files.nodes);
    if (!this.#isPrimary || roster === undefined) return;
    const own = entryOf(files.nodes, self);
    if (own !== undefined && isRetired(roster, own))
      this.#selfTerminate(`The id ${self} belonged to a node that was removed, and ids are never reused`);
    if (this.#isWriting) return;
    this.#followedVersion = roster.version;
    if (this.#writeRetryMs !== undefined) return;

    const entries = entriesToWrite(sources);
    // If both the nodes and the rules have to be written, alternate between them: the new nodes may be valid only with
    // the new rules, or the other way round, so either write may fail until the other is done.
    const ofRules = rulesOrder(this.#cib, self, files.quorum);
    const order: RosterOrder | undefined =
      entries.length > 0 && !(ofRules !== undefined && this.#lastWrite === "write-nodes")
        ? { order: "write-nodes", entries, nodes: roster.nodes }
        : (keyOrder(keyStateOf(this.#cib).change, files) ?? ofRules);
    if (order === undefined) return;
    this.#isWriting = true;
    this.#lastWrite = order.order;
    this.#order(order);
  }

  #useVotes(file: NodeList): void {
    const source = votersText(this.#cib) ?? file;
    if (source !== this.#votesSource) this.#order({ order: "use-votes", votes: viewVotes(this.#cib, file) });
    this.#votesSource = source;
  }

  #useNodes(sources: ListSources): void {
    const used = this.#used;
    const keys = ["file", "roster", "era", "isCommitted", "announced"] as const;
    if (used !== undefined && keys.every((key) => used.sources[key] === sources[key])) return;
    const nodes = ownNodes(sources);
    const contacts = contactsOf(sources, nodes);
    const removed = notifiedNodes(sources, nodes, contacts);
    this.#used = { sources, nodes, removed, contacts };
    const hasSameNodes = isSameList(nodes, used?.nodes ?? sources.file);
    const hasSameContacts = JSON.stringify(contacts) === JSON.stringify(used?.contacts ?? []);
    if (!hasSameNodes || !hasSameContacts || !isSameList(removed, used?.removed ?? []))
      this.#order({ order: "use-nodes", nodes, removed, contacts });

    // Warn only outside a primary view. A member of such a view has taken part in the change.
    if (hasSameNodes || this.#isPrimary) return;
    const names = nodes.map(({ name }) => name).join(", ");
    this.#event(
      "nodes-changed",
      "warning",
      `The cluster has other nodes, addresses or votes than this node had. It now uses: ${names}.`,
    );
  }

  #retryUseNodes(): void {
    if (this.#used === undefined || this.#nowMs < (this.#useRetryMs ?? Number.POSITIVE_INFINITY)) return;

    const { nodes, removed, contacts } = this.#used;
    this.#useRetryMs = undefined;
    this.#order({ order: "use-nodes", nodes, removed, contacts });
  }

  /**
   * Reports this node's files to the coordinator. It waits until the view is established, because only then has the
   * coordinator dropped the reports of the previous view.
   */
  #report(files: NodeFiles): void {
    const quorumState = this.#quorumState;
    if (quorumState?.established !== true) return;
    const { view, coordinator } = quorumState;
    const [routes, rosterVersion] = [this.#routes, this.#followedVersion];
    const sources = [view, files, routes, rosterVersion];
    if (sources.every((source, index) => source === this.#reportedIn[index])) return;
    this.#reportedIn = sources;

    const report = { ...files, ...given({ rosterVersion }), ...(routes.length > 0 && { routes }) };
    this.#effects.push({ type: "send", to: coordinator, message: { type: "node-files", files: report } });
  }

  /**
   * Sends the roster to the nodes outside the view. A node that does not know all members cannot join them to get the
   * log. Every member announces, because that node may know only one of them.
   */
  #announce({ takesPeers }: HostState): void {
    const quorumState = this.#quorumState;
    const roster = this.#roster;
    const nodes = roster?.nodes ?? this.#used?.nodes ?? [];
    const isLeader = this.#isPrimary && quorumState?.coordinator === this.#config.self;
    // A node without a roster also announces once it has heard one, because the roster's holder may not know all such
    // nodes.
    const knowsCluster = roster !== undefined || (this.#announced?.version ?? 0) > 0;
    const announces = takesPeers && quorumState?.established === true && (knowsCluster || isLeader);
    const members = new Set(quorumState?.view.members.map(({ id }) => id));
    // A restore may have lost the addition of a node, which must still hear of the cluster.
    const hasEra = rankOf(this.#knowledge).era > 0;
    const to = (hasEra || !this.#isPrimary ? this.nodes : nodes).map(({ id }) => id).filter((id) => !members.has(id));
    if (!announces || to.length === 0) {
      this.#announceMs = undefined;
      return;
    }

    const intervalMs = hasEra ? ERA_ANNOUNCEMENT_MS : RETRY_MS;
    this.#announceMs ??= this.#nowMs + intervalMs;
    if (this.#nowMs < this.#announceMs) return;
    this.#announceMs = this.#nowMs + intervalMs;
    const announcement = announcementOf(this.#knowledge, nodes);
    this.#order({ order: "announce", announcement, to });
  }

  // --- coordinator ---

  #coordinate(host: HostState): void {
    const quorumState = this.#quorumState;
    if (quorumState?.established !== true || this.#change !== undefined) return;
    if (!quorumState.primary || quorumState.coordinator !== this.#config.self) {
      this.#learnUntilMs = undefined;
      const reason = `The cluster has no quorum now, so nothing was changed. "systole status" says why.`;
      const code = quorumState.primary ? "coordinator-changed" : "no-quorum";
      for (const pending of this.#pending.splice(0)) this.#respond(pending, { outcome: "refused", code, reason });
      return;
    }

    const isLearning = keyStateOf(this.#cib).change?.phase === "learn";
    this.#learnUntilMs = isLearning ? (this.#learnUntilMs ?? this.#nowMs + LEARN_TIMEOUT_MS) : undefined;

    const { view } = quorumState;
    if (this.#isDecided || !view.members.every(({ id }) => this.#isCurrent(this.#files.get(id)))) return;

    this.#isDecided = true;
    const decisionInput = this.#decisionInput(view, host);
    const automatic = this.#changeRetryMs === undefined ? automaticChange(decisionInput) : undefined;
    if (automatic !== undefined)
      this.#submit(automatic, `coordinator ${nodeName(this.#config.nodes, this.#config.self)}`);

    while (this.#change === undefined) {
      const pending = this.#pending.shift();
      if (pending === undefined) return;
      this.#command(pending, decisionInput);
    }
  }

  /**
   * True if the member has reported its files, and has no write for an earlier roster pending. Such a write could
   * otherwise land after the file was found to be up to date.
   */
  #isCurrent(files: NodeFiles | undefined): boolean {
    const version = this.#roster?.version;
    return files !== undefined && (version === undefined || (files.rosterVersion ?? version) === version);
  }

  #command(pending: PendingCommand, decisionInput: DecisionInput): void {
    const decision = commandedChange(pending.request.command, decisionInput);
    if ("refused" in decision) {
      const reason = `${decision.refused} Nothing was changed.`;
      this.#respond(pending, { outcome: "refused", code: "members-refused", reason });
    } else if (decision.edits.length === 0) this.#respond(pending, { outcome: "done", text: decision.why });
    else this.#submit(decision, pending.request.who, pending);
  }

  #decisionInput(view: View, { takesPeers }: HostState): DecisionInput {
    const { quorum, workingCib, isFencing } = this.#config;
    const voting = { cib: this.#cib, quorum: quorum(this.#cib), view };
    const { expectedVotes } = voting.quorum;
    const members = view.members.map(({ id }) => id);
    const files = new Map([...this.#files].filter(([id]) => members.includes(id)).sort(([a], [b]) => a - b));
    const lists = new Map([...files].map(([id, { nodes }]) => [id, nodes]));
    return {
      roster: this.#roster,
      keys: keyStateOf(this.#cib),
      facts: { cib: workingCib() ?? this.#cib, members, files: lists, expectedVotes },
      files,
      voting,
      takesPeers,
      isKeyOverdue: this.#nowMs >= (this.#learnUntilMs ?? Number.POSITIVE_INFINITY),
      rivalry: this.#quorumState?.rivalry,
      isFencing,
    };
  }

  /** One change at a time, and only in this view: each depends on the members and on the previous change. */
  #submit({ edits, why, isRoutine = false }: Decision, who: string, pending?: PendingCommand): void {
    this.#changes += 1;
    const request = { id: `${this.#config.runId}:roster:${this.#changes}`, edits, who, why };
    this.#change = { request, view: this.#quorumState?.view, isRoutine, pending };
    this.#effects.push({ type: "change", request });
  }

  #onResponse(id: string, outcome: ChangeOutcome): void {
    if (this.#change?.request.id !== id) return;
    const { request, view, isRoutine, pending } = this.#change;
    const { why } = request;
    // Repeat a change with an unknown outcome: it may still be committed, and the next change would overwrite it.
    if (outcome.outcome === "unknown" && view === this.#quorumState?.view) {
      this.#effects.push({ type: "change", request });
      return;
    }
    this.#change = undefined;
    if (outcome.outcome === "done") {
      if (pending !== undefined) this.#respond(pending, { outcome: "done", text: why });
      if (!isRoutine) this.#event("roster", "info", why);
    } else if (pending === undefined) {
      if (outcome.outcome === "refused" && this.#isPrimary) this.#changeRetryMs = this.#nowMs + RETRY_MS;
    } else {
      const code = outcome.outcome === "refused" ? outcome.code : "coordinator-changed";
      this.#respond(pending, { outcome: "refused", code, reason: outcome.reason });
    }
  }

  // --- effects ---

  #order(order: RosterOrder): void {
    this.#effects.push({ type: "roster", ...order });
  }

  #respond({ from, request }: PendingCommand, outcome: RequestOutcome): void {
    this.#effects.push({ type: "request-answer", to: from, requestId: request.id, outcome });
  }

  #event(code: EventCode, severity: ClusterEvent["severity"], text: string): void {
    this.#effects.push({ type: "event", event: { kind: "view", code, severity, text } });
  }

  #selfTerminate(cause: string): void {
    const how = `To add this machine again, run "systole cluster destroy" on it, and "systole cluster invite" on a node of the cluster`;
    this.#effects.push({ type: "self-terminate", code: "node-removed", text: `${cause}, so it stops. ${how}.` });
  }
}
