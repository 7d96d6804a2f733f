// Snippets for node:dns. Each query goes to the test's own server, and each lookup is answered by /etc/hosts.

import dns from "node:dns";
import promises from "node:dns/promises";
import { promisify } from "node:util";
import { failureOf, type Snippets, unsupported, type World, withoutUndefined } from "./snippet.ts";

const NAME = "a.localhost";

function resolverOf({ dnsPort }: World, options: dns.ResolverOptions = {}): promises.Resolver {
  const resolver = new promises.Resolver(options);
  resolver.setServers([`127.0.0.1:${dnsPort}`]);
  return resolver;
}

const called = (start: (done: (...results: unknown[]) => void) => void): Promise<unknown> =>
  new Promise((resolve) => start((...results) => resolve(results)));

export const DNS: Snippets = {
  "lookup: all family hints order verbatim": () =>
    Promise.all([
      called((done) => dns.lookup("localhost", 4, done)),
      called((done) => dns.lookup("localhost", { all: true, order: "ipv6first" }, done)),
      called((done) => dns.lookup("::1", done)),
      promisify(dns.lookup)("localhost", { verbatim: false }),
      promises.lookup("localhost", { family: 4, hints: dns.V4MAPPED, all: true }),
      failureOf(() => promises.lookup("localhost", { family: 5 })),
      failureOf(() => promises.lookup("localhost", { hints: 1 })),
    ]),
  "all types of record": (world) => {
    const resolver = resolverOf(world);
    const types = ["A", "AAAA", "CAA", "CNAME", "MX", "NAPTR", "NS", "PTR", "SOA", "SRV", "TXT"];
    const methods = ["4", "6", "Caa", "Cname", "Mx", "Naptr", "Ns", "Ptr", "Soa", "Srv", "Txt", ""];
    return Promise.all([
      ...types.map((type) => resolver.resolve(NAME, type)),
      ...methods.map((type) => Object(resolver)[`resolve${type}`](NAME)),
      resolver.reverse("127.0.0.5"),
    ]).then(withoutUndefined);
  },
  "resolve4 resolve6: ttl": (world) =>
    Promise.all([resolverOf(world).resolve4(NAME, { ttl: true }), resolverOf(world).resolve6(NAME, { ttl: true })]),
  callbacks: ({ dnsPort }) => {
    const resolver = new dns.Resolver();
    resolver.setServers([`127.0.0.1:${dnsPort}`]);
    return Promise.all([
      called((done) => resolver.resolve(NAME, done)),
      called((done) => resolver.resolve(NAME, "SRV", done)),
      called((done) => resolver.resolve4(NAME, { ttl: true }, done)),
      called((done) => resolver.resolveTxt("missing.localhost", (error) => done(error?.code))),
    ]);
  },
  failures: (world) =>
    Promise.all([
      failureOf(() => resolverOf(world).resolve4("missing.localhost"), "syscall", "hostname"),
      failureOf(() => resolverOf(world).resolveSrv("empty.localhost"), "syscall", "hostname"),
      failureOf(() => resolverOf(world).resolve(NAME, "NONSENSE")),
      failureOf(() => resolverOf(world).setServers(["localhost"])),
    ]),
  "Resolver: timeout tries": (world) =>
    failureOf(() => resolverOf(world, { timeout: 20, tries: 1 }).resolve4("silent.localhost"), "syscall"),
  cancel: (world) => {
    const resolver = resolverOf(world);
    const result = failureOf(() => resolver.resolveMx("silent.localhost"), "syscall", "hostname");
    resolver.cancel();
    return result;
  },
  getServers: () => {
    const resolver = new dns.Resolver();
    resolver.setServers(["127.0.0.1", "127.0.0.2:53", "[::1]:5353", "::1"]);
    return resolver.getServers();
  },
  constants: () =>
    Object.entries(dns)
      .filter(([name]) => /^[A-Z\d]+$/.test(name))
      .sort(),
  "the servers of the node": unsupported(() => dns.getServers()),
  resolveAny: unsupported((world) => resolverOf(world).resolveAny(NAME)),
  lookupService: unsupported(() => promises.lookupService("127.0.0.1", 22)),
  setLocalAddress: unsupported((world) => resolverOf(world).setLocalAddress("127.0.0.1")),
};
