// Tests the XML parser and formatter: round trips, comments, limits and hostile input.
import assert from "node:assert/strict";
import { test } from "node:test";
import { formatXml, parseXml, XmlError } from "../../../runtime/formats/xml.ts";

function refusal(text: string, limits = {}): XmlError {
  try {
    parseXml(text, limits);
  } catch (error) {
    if (error instanceof XmlError) return error;
    throw error;
  }
  throw new Error("was accepted");
}

test("elements, attributes and their order survive a round trip", () => {
  const text = '<cib b="2" a="1"><nodes><node id="x &amp; &quot;y&quot;&#10;z"/></nodes><status/></cib>';
  assert.equal(formatXml(parseXml(text)), text);
});

test("text, comments and processing instructions are dropped", () => {
  const read = parseXml('<?xml version="1.0"?>\n<!-- c --><a>\n text <b/><!-- d --></a>');
  assert.equal(formatXml(read), "<a><b/></a>");
});

test("indented output puts one element on a line", () => {
  assert.equal(formatXml(parseXml("<a><b><c/></b></a>"), { indent: "  " }), "<a>\n  <b>\n    <c/>\n  </b>\n</a>\n");
});

test("a document type declaration is refused, which rules out entity bombs", () => {
  const error = refusal('<!DOCTYPE a [<!ENTITY x "y">]><a b="&x;"/>');
  assert.equal(error.code, "xml-doctype");
});

test("malformed XML is refused with its position", () => {
  const error = refusal("<a>\n<b></a>");
  assert.equal(error.code, "xml-malformed");
  assert.equal(error.line, 2);
  assert.equal(refusal("").code, "xml-malformed");
  assert.equal(refusal("<a/><b/>").code, "xml-malformed");
  assert.equal(refusal('<a x="1" x="2"/>').code, "xml-malformed");
  assert.equal(refusal('<a x="&nope;"/>').code, "xml-malformed");
});

test("depth, count and size are limited", () => {
  assert.equal(refusal("<a><b><c/></b></a>", { maxDepth: 2 }).code, "xml-too-deep");
  assert.equal(refusal("<a><b/><b/></a>", { maxElements: 2 }).code, "xml-too-large");
  assert.equal(refusal("<a><b/></a>", { maxCharacters: 5 }).code, "xml-too-large");
});

test("a name that would cause prototype pollution is refused", () => {
  assert.equal(refusal('<a __proto__="x"/>').code, "xml-reserved-name");
});

test("comments in the configuration keep their position, and others are dropped", () => {
  const text =
    "<cib><configuration><!-- one --><resources><!--two--><a/><!--two--></resources><!----></configuration><status/></cib>";
  assert.equal(formatXml(parseXml(text)), text);
  assert.equal(formatXml(parseXml("<cib><!-- x --><status><!-- y --></status></cib>")), "<cib><status/></cib>");
  const ids = parseXml(text).children[0]?.children[1]?.children.map(({ attributes }) => attributes["id"]);
  assert.equal(new Set(ids).size, 3, "so that a change can name each");
});
