// Evaluates XPath 1.0 on a CIB. An expression can take any time, so the node never loads this.

import xpath from "xpath";
import { commentText } from "../../kernel/cib/comment.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { errorText } from "../../os/errors.ts";
import { ToolError } from "../exit-codes.ts";
import type { Position } from "./tree.ts";

/** Source of the numbers: the DOM standard. */
const NODE_TYPE = { element: 1, attribute: 2, comment: 8, document: 9 } as const;
const PRECEDING = 2;
const FOLLOWING = 4;

/** As much of a DOM node as the library reads. */
class DomNode {
  readonly nodeType: number;
  readonly nodeName: string;
  readonly localName: string;
  readonly nodeValue: string | null;
  /** The position of the element in the CIB. An attribute has the position of its element. */
  readonly position: Position;
  readonly ownerDocument: DomNode | null;
  readonly order: number;
  readonly childNodes: DomNode[] = [];
  attributes: { readonly length: number; item(index: number): DomNode | undefined } | null = null;
  ownerElement: DomNode | null = null;
  parentNode: DomNode | null = null;
  firstChild: DomNode | null = null;
  previousSibling: DomNode | null = null;
  nextSibling: DomNode | null = null;
  #created = 0;

  /** Nodes must be created in document order. */
  constructor(document: DomNode | null, type: number, name: string, value: string | null, position: Position) {
    this.ownerDocument = document;
    this.order = document === null ? 0 : ++document.#created;
    this.nodeType = type;
    this.nodeName = name;
    this.localName = name;
    this.nodeValue = value;
    this.position = position;
  }

  compareDocumentPosition(other: DomNode): number {
    return other.order < this.order ? PRECEDING : FOLLOWING;
  }

  append(child: DomNode): void {
    child.parentNode = this;
    child.previousSibling = this.childNodes.at(-1) ?? null;
    if (child.previousSibling === null) this.firstChild = child;
    else child.previousSibling.nextSibling = child;
    this.childNodes.push(child);
  }
}

function toDom(document: DomNode, element: Element, position: Position): DomNode {
  const comment = commentText(element);
  if (comment !== undefined) return new DomNode(document, NODE_TYPE.comment, "#comment", comment, position);
  const node = new DomNode(document, NODE_TYPE.element, element.name, null, position);
  const attributes = Object.entries(element.attributes).map(([name, value]) =>
    Object.assign(new DomNode(document, NODE_TYPE.attribute, name, value, position), { ownerElement: node }),
  );
  node.attributes = { length: attributes.length, item: (index) => attributes[index] };
  for (const [index, child] of element.children.entries()) node.append(toDom(document, child, [...position, index]));
  return node;
}

/**
 * The positions of the matches, in document order. As in Pacemaker, an attribute stands for its element, and the
 * document for the root.
 * @throws ToolError if the expression is invalid, or its result is no set of nodes
 */
export function selectByXpath(root: Element, expression: string): Position[] {
  const document = new DomNode(null, NODE_TYPE.document, "#document", null, []);
  document.append(toDom(document, root, []));
  try {
    const found = xpath.parse(expression).select({ node: document });
    return found.map(({ position }) => position);
  } catch (error) {
    throw new ToolError("usage", `"${expression}" is not an XPath expression that selects nodes: ${errorText(error)}`);
  }
}
