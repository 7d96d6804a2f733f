// Reads the XML of EC2's responses, which has only elements and text.

export interface XmlElement {
  readonly name: string;
  readonly children: XmlElement[];
  text: string;
}

const TOKEN = /<(\/?)([\w:.-]+)[^<>]*?(\/?)>|<[^<>]*>|([^<]+)/g;
const ENTITIES: Readonly<Record<string, string>> = { amp: "&", lt: "<", gt: ">", quot: '"', apos: "'" };

function unescaped(text: string): string {
  return text.replace(/&(?:#(x[\da-f]{1,5}|\d{1,6})|(\w+));/gi, (all, code: string | undefined, name: string) =>
    code === undefined ? (ENTITIES[name] ?? all) : String.fromCodePoint(Number(`0${code}`)),
  );
}

/** The root element; undefined if the document is incomplete. */
export function parseXml(xml: string): XmlElement | undefined {
  const document: XmlElement = { name: "", children: [], text: "" };
  const open = [document];
  for (const [, closing, name, empty, text] of xml.matchAll(TOKEN)) {
    const parent = open.at(-1) ?? document;
    if (name === undefined) parent.text += unescaped(text ?? "");
    else if (closing === "") {
      const element: XmlElement = { name, children: [], text: "" };
      parent.children.push(element);
      if (empty === "") open.push(element);
    } else if (open.pop()?.name !== name) return undefined;
  }
  return open.length === 1 ? document.children[0] : undefined;
}

/** The elements at a path such as `tagSet/item`. */
export function elementsAt(root: XmlElement | undefined, path: string): XmlElement[] {
  let elements = root === undefined ? [] : [root];
  for (const step of path.split("/"))
    elements = elements.flatMap(({ children }) => children.filter(({ name }) => name === step));
  return elements;
}

/** The text of the first element at a path; empty if there is none. */
export function textAt(root: XmlElement | undefined, path: string): string {
  return elementsAt(root, path)[0]?.text ?? "";
}
