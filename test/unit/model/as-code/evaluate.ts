// Evaluates an exported file without the bundler and the sandbox, which treat any TypeScript the same way.

import * as words from "systole/config";
import { type ClusterDocument, readDocument } from "../../../../runtime/model/as-code/document.ts";

/** The document that the text of a file evaluates to. */
export function evaluate(text: string): ClusterDocument {
  const code = text.replace(/^import (\{[^}]*\}) from .*$/m, "const $1 = words;").replace("export default", "return");
  return readDocument(JSON.parse(JSON.stringify(new Function("words", code)(words))));
}
