// Reads an exported file without the bundler and the sandbox, which do the same with any TypeScript.

import * as words from "systole/config";
import { type ClusterDocument, readDocument } from "../../../../runtime/model/as-code/document.ts";

/** What the text of a file comes to. */
export function evaluate(text: string): ClusterDocument {
  const code = text.replace(/^import (\{[^}]*\}) from .*$/m, "const $1 = words;").replace("export default", "return");
  return readDocument(JSON.parse(JSON.stringify(new Function("words", code)(words))));
}
