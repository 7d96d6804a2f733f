// Declares the part of the xpath package that is used (see "paths" in tsconfig.json). The package's own declarations
// would add a browser's globals to the whole program.

declare const xpath: {
  /** Throws an Error for an invalid expression. `select` also throws if the result is no node set. */
  parse(expression: string): { select<Node>(options: { readonly node: Node }): Node[] };
};
export default xpath;
