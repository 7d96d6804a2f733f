// What the hosts of nodes ask one another: bytes of plugins, proofs, past events, powers. Kernel and services do not hear of it.

import type { Element } from "../../kernel/cib/element.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import { type Log, logFailedRequest } from "../../os/log.ts";
import { thisMachine } from "../../os/machine-identity.ts";
import type { PluginHost } from "../../plugin-host/types.ts";
import type { HostMessage } from "../../protocol/codec-message.ts";
import type { Finding } from "../../protocol/peer/health-check.ts";
import type { AccountFile } from "../../protocol/peer/node-report.ts";
import type { PowerReading } from "../../protocol/peer/power-status.ts";
import type { DisturbingPlan } from "../../services/messages.ts";
import type { NodeSettings } from "../config/node-settings.ts";
import type { EventHistory } from "../events/event-history.ts";
import { powerReader } from "../fencing/power-check.ts";
import { AgentExchange, type AgentExchangeOptions } from "./agent-requests.ts";
import { BundleExchange } from "./bundles.ts";
import { EventExchange } from "./events.ts";
import { CheckupExchange } from "./health-check.ts";
import { AccountExchange } from "./node-report.ts";
import { ProofExchange } from "./plugin-trial.ts";
import { PowerExchange } from "./power-status.ts";
import { SettingsExchange } from "./settings.ts";

/** What they take. */
export interface ExchangeOptions extends Pick<AgentExchangeOptions, "askAgent"> {
  readonly self: NodeId;
  readonly nodes: readonly { readonly id: NodeId; readonly name: string }[];
  readonly plugins: PluginHost;
  readonly history: Pick<EventHistory, "find">;
  readonly redact: (text: string) => string;
  readonly log: Log;
  readonly send: (to: NodeId, message: HostMessage) => void;
  /** The other members of the view. */
  readonly peers: () => readonly NodeId[];
  /** Whether that member runs the first release, which knows no question about events, powers, checkups or accounts. */
  readonly isTooOld: (peer: NodeId) => boolean;
  readonly cib: () => Element;
  /** Of this release. */
  readonly version: string;
  /** What is wrong with this machine. Never rejects. */
  readonly examine: (cib: Element) => Promise<readonly Finding[]>;
  /** What this node tells of itself in a report. Never rejects. */
  readonly account: (cib: Element, plans: readonly DisturbingPlan[]) => Promise<readonly AccountFile[]>;
  /** The last ones that this node has made. */
  readonly plans: () => readonly DisturbingPlan[];
  readonly settings: Pick<NodeSettings, "take">;
}

/** What a read-only user of another node can cause here. None of it changes any state. */
const READ_ONLY: ReadonlySet<HostMessage["type"]> = new Set([
  "events-wanted",
  "powers-wanted",
  "checkup-wanted",
  "account-wanted",
]);

/** All of them. */
export class HostExchanges {
  readonly bundles: BundleExchange;
  readonly proofs: ProofExchange;
  readonly past: EventExchange;
  readonly powers: PowerExchange;
  readonly checkups: CheckupExchange;
  readonly accounts: AccountExchange;
  readonly agents: AgentExchange;
  readonly settings: SettingsExchange;
  /** The powers that this node itself reads. */
  readonly readPowers: () => Promise<readonly PowerReading[]>;
  readonly #log: Log;

  constructor(options: ExchangeOptions) {
    this.#log = options.log;
    const { self, version, plugins, history, log, send, peers, isTooOld, cib } = options;
    this.bundles = new BundleExchange({
      send,
      peers,
      read: (sha512) => plugins.trust.bundle(sha512),
      log: (text) => log.write("error", text),
    });
    this.proofs = new ProofExchange({ send, peers, prove: (wish) => plugins.trust.prove(wish) });
    this.past = new EventExchange({
      send,
      peers,
      isTooOld,
      find: (question) => history.find(question, options.redact),
    });
    this.checkups = new CheckupExchange({
      self,
      version,
      send,
      peers,
      isTooOld,
      examine: () => options.examine(cib()),
    });
    this.accounts = new AccountExchange({
      self,
      send,
      peers,
      isTooOld,
      give: () => options.account(cib(), options.plans()),
    });
    this.agents = new AgentExchange(options);
    this.settings = new SettingsExchange({ self, send, peers, take: (step) => options.settings.take(step) });
    this.readPowers = powerReader(options, cib);
    this.powers = new PowerExchange({ self, send, peers, isTooOld, machine: thisMachine(), read: this.readPowers });
  }

  /** A message of another node. */
  async hear(from: NodeId, message: HostMessage): Promise<void> {
    try {
      await this.#dispatch(from, message);
    } catch (error) {
      if (!READ_ONLY.has(message.type)) throw error;
      logFailedRequest(this.#log, message.type, error);
    }
  }

  async #dispatch(from: NodeId, message: HostMessage): Promise<void> {
    switch (message.type) {
      case "proof-wanted":
      case "proof-given":
        return await this.proofs.hear(from, message);
      case "events-wanted":
      case "events-given":
        return await this.past.hear(from, message);
      case "powers-wanted":
      case "powers-given":
      case "machines-given":
        return await this.powers.hear(from, message);
      case "checkup-wanted":
      case "checkup-given":
        return await this.checkups.hear(from, message);
      case "account-wanted":
      case "account-given":
        return await this.accounts.hear(from, message);
      case "agent-wanted":
      case "agent-given":
        return await this.agents.hear(from, message);
      case "settings-wanted":
      case "settings-given":
        return await this.settings.hear(from, message);
      default:
        this.bundles.hear(from, message);
    }
  }
}
