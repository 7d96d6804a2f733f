// Control API handlers for the contents of the cluster's files.

import { ownedFiles } from "../../model/files/configured.ts";
import type { FileReplica } from "../../node/files/replica.ts";
import type { NodeHost } from "../../node/node-host.ts";
import { errorText, SystoleError, systemCode } from "../../os/errors.ts";
import type { FILE_METHODS } from "../../protocol/control/files.ts";
import { operatorEvent } from "../operator-actions.ts";
import type { ApiHandlers } from "../server.ts";

export interface FileHandlerDeps {
  readonly host: Pick<NodeHost, "cib" | "emit">;
  readonly contents: Pick<FileReplica, "add" | "read">;
}

export function fileHandlers({ host, contents }: FileHandlerDeps): Pick<ApiHandlers, keyof typeof FILE_METHODS> {
  return {
    "file-store": async (params) => {
      await contents.add(params.contents.map((content) => Buffer.from(content, "base64"))).catch((error: unknown) => {
        const text = `Nothing was changed: the node's state directory cannot be written (${systemCode(error) || errorText(error)}).`;
        throw new SystoleError("file-unstored", text);
      });
      return {};
    },
    "file-read": async ({ who, digest }) => {
      const [content] = await contents.read([digest]);
      if (content === undefined) return {};

      const file = ownedFiles(host.cib).find((one) => one.digest === digest);
      if (file?.isPrivate) host.emit(operatorEvent(`${who} has read the private file ${file.path}`));
      return { content: Buffer.from(content).toString("base64") };
    },
  };
}
