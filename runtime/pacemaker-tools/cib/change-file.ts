// Carries out a request on the CIB in a file.

import { sameElement, withAttributes } from "../../kernel/cib/element.ts";
import { versionOf } from "../../kernel/cib/version.ts";
import { writeCibFile } from "../cib-store.ts";
import type { ToolContext } from "../context.ts";
import { requireVersion } from "./patch.ts";
import { type CibRequest, requireNotOlder, transformed } from "./request.ts";

export async function changeFile(context: ToolContext, path: string, request: CibRequest): Promise<void> {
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
