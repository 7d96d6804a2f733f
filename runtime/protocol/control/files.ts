// Control API methods for the contents of the cluster's files. The files themselves are part of the configuration.

import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";
import { text } from "../../services/wire/fields.ts";
import { digestSchema, MAX_CONTENT_BYTES } from "../peer/files.ts";

const base64 = Type.String({ maxLength: 4 * Math.ceil(MAX_CONTENT_BYTES / 3), pattern: "^[A-Za-z0-9+/]*={0,2}$" });

export const FILE_METHODS = {
  /**
   * Stores the contents of files on the members, in base64. A change of the configuration can then name their SHA-256. A
   * private content begins with 32 random bytes, which are not part of the file.
   */
  "file-store": {
    params: closed({ contents: Type.Array(base64) }),
    result: closed({}),
    access: { role: "change", acl: "writes-all", isRefusedWhileStopping: true },
  },
  /** Reads a content in base64, from this node or another member. It is absent if none has it. */
  "file-read": {
    params: closed({ who: text, digest: digestSchema }),
    result: closed({ content: Type.Optional(base64) }),
    access: { role: "change", acl: "writes-all", reveals: "the content of a file" },
  },
} as const;
