// crm_resource: lists of agents, and their metadata.

import { given } from "../../kernel/objects.ts";
import { listAgents, listAlternatives, listProviders, listStandards } from "../agents/lists.ts";
import { agentMetadata } from "../agents/metadata.ts";
import { cdata, parentElement, textElement } from "../output.ts";
import { failure, type Handler, type ResourceCall } from "./call.ts";

function printList(
  call: ResourceCall,
  names: readonly string[],
  [list, item]: readonly [list: string, item: string],
  attributes: Readonly<Record<string, string>>,
): void {
  const items = names.map((name) => textElement(item, {}, name));
  call.printLines(call.isXml ? parentElement(list, attributes, items) : names);
}

export const standards: Handler = async (call) => {
  const names = listStandards();
  printList(call, names, ["list", "item"], { name: "standards", count: `${names.length}` });
};

export const providers: Handler = async (call) =>
  printList(call, listProviders(call.context), ["providers", "provider"], { standard: "ocf" });

export const alternatives: Handler = async (call) => {
  const type = call.options.get("list-ocf-alternatives") ?? "";
  const names = await listAlternatives(type, call.context);
  if (names.length === 0) throw failure("noSuchObject", `No OCF provider has the agent ${type}.`);
  printList(call, names, ["providers", "provider"], { for: type });
};

export const agents: Handler = async (call) => {
  const [standard = "", named] = (call.options.get("list-agents") ?? "").split(":");
  const provider = named || undefined;
  const names = await listAgents(standard, provider, call.context);
  if (names.length > 0) return printList(call, names, ["agents", "agent"], { standard, ...given({ provider }) });
  const of = provider === undefined ? "" : ` and provider '${provider}'`;
  throw failure("error", `No agents found for standard '${standard}'${of}`);
};

export const metadata: Handler = async (call) => {
  const text = await agentMetadata(call.options.get("show-metadata") ?? "", call.context);
  call.printLines([call.isXml ? `<metadata>${cdata(text)}</metadata>` : text]);
};
