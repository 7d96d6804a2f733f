// Turns the commands of cibadmin that change the CIB into requests (request.ts), and carries a request out on a file or
// on the running cluster.

import { type Element, sameElement, withAttributes } from "../../kernel/cib/element.ts";
import { versionOf } from "../../kernel/cib/version.ts";
import { writeCibFile } from "../cib-store.ts";
import type { ToolContext } from "../context.ts";
import {
  create,
  deleteAt,
  deleteMatching,
  erase,
  inputInScope,
  modify,
  replace,
  type Target,
  upgrade,
} from "./operations.ts";
import { applyPatch, requireVersion, sourceVersion } from "./patch.ts";
import { type CibRequest, requireNotOlder, transformed } from "./request.ts";

export type ChangeCommand =
  | "create"
  | "modify"
  | "replace"
  | "delete"
  | "delete-all"
  | "patch"
  | "erase"
  | "upgrade"
  | "bump";

export interface CommandLine {
  readonly target: Target;
  /** @throws ToolError if there is none */
  readonly readInput: () => Promise<Element>;
  readonly isPiped: boolean;
  readonly allowCreate: boolean;
  readonly force: boolean;
}

export async function requestOf(command: ChangeCommand, line: CommandLine): Promise<CibRequest> {
  const { target, force, isPiped } = line;
  const edit = (transform: CibRequest["transform"]): CibRequest => ({ kind: "edit", transform, force });
  const { select } = target;
  if (command === "bump") return { kind: command, transform: (cib) => cib, force };
  if (command === "erase") return { kind: command, transform: erase, force };
  if (command === "upgrade") return edit(upgrade);
  if (command === "delete-all" && select !== undefined) return edit((cib) => deleteAt(cib, select(cib)));
  if (command === "delete" && select !== undefined) return edit((cib) => deleteAt(cib, select(cib).slice(0, 1)));

  const document = await line.readInput();
  if (command === "patch") return { ...edit((cib) => applyPatch(cib, document)), source: sourceVersion(document) };
  const input = inputInScope(document, target.scope);
  if (command === "create") return edit((cib) => create(cib, input, target));
  if (command === "modify") return edit((cib) => modify(cib, input, target, line.allowCreate));
  if (command !== "replace") return edit((cib) => deleteMatching(cib, input, target));

  const origin = document.name === "cib" ? { cib: document, isWhole: input === document, isPiped } : undefined;
  // Replacing a single value or location counts as an edit, so it takes effect even if an agent wrote that element.
  const kind = input.name === "nvpair" || input.name === "rsc_location" ? "edit" : "replace";
  return { kind, transform: (cib) => replace(cib, input, target), origin, force };
}

/** `tool` names the program in the history. */
export async function carryOut(context: ToolContext, tool: string, request: CibRequest): Promise<void> {
  const { cibFile } = context.process();
  if (cibFile !== undefined) return changeFile(context, cibFile, request);
  // Work on files does not need the client library.
  const { changeCluster } = await import("./change-cluster.ts");
  return changeCluster(context, tool, request);
}

/** Carries out a request on the CIB in a file. */
async function changeFile(context: ToolContext, path: string, request: CibRequest): Promise<void> {
  const before = await context.cib.read();
  const version = versionOf(before);
  if (request.source !== undefined) requireVersion(request.source, version);
  const raised = {
    edit: {},
    replace: {},
    erase: { admin_epoch: `${version.adminEpoch + 1}` },
    bump: { epoch: `${version.epoch + 1}` },
  }[request.kind];
  const after = withAttributes(transformed(before, request), raised);
  requireNotOlder(versionOf(after), version);
  if (!sameElement(before, after)) writeCibFile(context.process(), path, before, after);
}
