// The interfaces through which an emulated Pacemaker tool reaches the cluster and its caller. A call runs either as a
// separate process, which provides all of them (process-context.ts), or inside the node, which provides all but
// `ProcessContext` (api/cluster-tool.ts).

import type { Session } from "../client/session.ts";
import type { Element } from "../kernel/cib/element.ts";
import type { EditResult } from "../model/edits/plan.ts";
import type { ApiResult, StatusReport } from "../protocol/control/schema.ts";

/** The running cluster's CIB, or the file that `CIB_file` or `CIB_shadow` names. */
export interface CibStore {
  readonly isLive: boolean;
  /**
   * Reads the CIB. For a running cluster, it adds the properties that Pacemaker's tools expect (cib/presentation.ts).
   * The callback of `change` gets the stored CIB, without them.
   */
  read(): Promise<Element>;
  /**
   * Applies the edits and returns the CIB with them. `edit` is called again if the configuration changes meanwhile.
   * @throws SystoleError if `edit` or the cluster refuses
   */
  change(edit: (cib: Element) => EditResult, overrides?: Overrides): Promise<Element>;
}

/** The checks of the client library that a change skips. */
export interface Overrides {
  /** The node's check of agents and parameters. */
  readonly force?: boolean;
  /** The veto of promoted instances. */
  readonly forceSwitchover?: boolean;
}

/** The node on which the tool is called. */
export interface LocalNode {
  readonly name: string;
  /** All configured nodes, by id. */
  readonly nodes: readonly { readonly id: number; readonly name: string; readonly member: boolean }[];
  readonly quorate: boolean;
  /** Membership, links, fencing history and the running transition. */
  report(): Promise<StatusReport>;
  /**
   * A write of this node's transient attribute that the CIB does not show yet (null: deleted); undefined if there is
   * none.
   */
  pendingAttribute(name: string): string | null | undefined;
  /**
   * Sets a transient attribute of any node; null deletes it. With `increment`, a cluster that can add atomically does
   * that instead.
   */
  setAttribute(
    node: string,
    name: string,
    value: string | null,
    dampeningMs: number,
    increment?: number,
  ): Promise<void>;
}

export interface ToolContext {
  /** The resource whose agent calls the tool; undefined for an operator or a script. */
  readonly resource: string | undefined;
  readonly cib: CibStore;
  print(text: string): void;
  printError(text: string): void;
  /** @throws SystoleError `not-running` */
  localNode(): Promise<LocalNode>;
  /** Only for a call that runs in the node. A process asks for the plugins through its session. */
  readonly listPlugins?: () => Promise<ApiResult<"plugin-list">>;
  /**
   * Called after the write of a permanent node attribute, or without `node` of a cluster property. It is also called if
   * the value was already the same.
   */
  readonly onWritten?: (node: string | undefined, name: string) => void;
  /** Throws unless the call runs as a separate process: see `Placement` in tool.ts. */
  process(): ProcessContext;
}

export interface ProcessContext {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** "-" is the standard input. @throws ToolError */
  readFile(path: string): Promise<string>;
  /** @throws ToolError */
  writeFile(path: string, text: string): void;
  /** The file behind `ToolContext.cib`, unless that is live. */
  readonly cibFile: string | undefined;
  /** The control socket of the node. */
  readonly socket: string;
  /** For the operations of the client library. @throws SystoleError `not-running` */
  session(): Promise<Session>;
}
