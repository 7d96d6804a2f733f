// Keeps other web sites out: checks of Host and Origin, and the headers that confine the page.

import type { X509Certificate } from "node:crypto";
import { BlockList, isIP, isIPv6 } from "node:net";
import type { MiddlewareHandler } from "hono";
import { secureHeaders } from "hono/secure-headers";
import { SystoleError } from "../../os/errors.ts";
import { isLoopback } from "../../os/http/address.ts";
import type { ServerEnv } from "../context.ts";

const NONE = "'none'";
const SELF = "'self'";

export const securityHeaders = secureHeaders({
  contentSecurityPolicy: {
    defaultSrc: [NONE],
    scriptSrc: [SELF],
    styleSrc: [SELF],
    connectSrc: [SELF],
    imgSrc: ["data:"],
    baseUri: [NONE],
    formAction: [NONE],
    frameAncestors: [NONE],
    // With no policy allowed, the browser refuses to turn any text into markup.
    requireTrustedTypesFor: ["'script'"],
    trustedTypes: [NONE],
  },
  xFrameOptions: "DENY",
  // With "no-referrer", some browsers send "Origin: null".
  referrerPolicy: "same-origin",
  // HSTS is off: it would apply to every port of the host, and so to the services that the cluster runs there.
  strictTransportSecurity: false,
});

/** What the administrator has said about a reverse proxy. No header of a request can replace it. */
export interface ProxyOptions {
  /** Where browsers open the console. Its path ends with a slash. */
  readonly publicUrl?: URL | undefined;
  /** The addresses whose X-Forwarded-For is believed. */
  readonly trustedProxies?: readonly string[] | undefined;
}

/** Refuses a request with a foreign Host header, and sets the variable `client`. */
export function requireOwnHost(
  certificate: X509Certificate | undefined,
  { publicUrl, trustedProxies = [] }: ProxyOptions,
): MiddlewareHandler<ServerEnv> {
  const proxies = new BlockList();
  for (const address of trustedProxies) proxies.addAddress(address, familyOf(address));

  return (c, next) => {
    const base = baseOf(new URL(c.req.url), certificate, publicUrl);
    const peer = c.env.incoming.socket.remoteAddress ?? "";
    // The proxy appends its own peer. What comes before that is the client's claim.
    const forwarded = c.req.header("x-forwarded-for")?.split(",").at(-1)?.trim() ?? "";
    const isForwarded = isIP(forwarded) !== 0 && proxies.check(peer, familyOf(peer));
    c.set("client", { base, address: isForwarded ? forwarded : peer });
    return next();
  };
}

function familyOf(address: string) {
  return isIPv6(address) ? "ipv6" : "ipv4";
}

/**
 * Refuses a name that somebody else could point at this server (DNS rebinding). Without a proxy, any port is accepted,
 * because a tunnel changes it.
 */
function baseOf(url: URL, certificate: X509Certificate | undefined, publicUrl: URL | undefined): URL {
  if (publicUrl !== undefined && new URL(`${publicUrl.protocol}//${url.host}`).host === publicUrl.host)
    return publicUrl;

  const host = url.hostname.replace(/^\[|\]$/g, "");
  const isLocal = host === "localhost" || isLoopback(host);
  const isCertified = certificate !== undefined && (isIP(host) !== 0 || certificate.checkHost(host) !== undefined);
  if ((isLocal || isCertified) && url.protocol === (certificate === undefined ? "http:" : "https:"))
    return new URL(url.origin);

  const allowed = certificate === undefined ? "localhost or 127.0.0.1" : "a name in its certificate";
  const text = `The console does not accept this host name. Open it as ${allowed}. Behind a reverse proxy, give --public-url, and pass the Host header on.`;
  throw new SystoleError("foreign-origin", text);
}

/**
 * Refuses requests from other origins. A SameSite cookie is not enough: a page on another port of the same host is the
 * same site.
 */
export const requireOwnOrigin: MiddlewareHandler<ServerEnv> = (c, next) => {
  const { origin } = c.get("client").base;
  const isOwn = (c.req.header("origin") ?? origin) === origin;
  if (isOwn && ["same-origin", "none"].includes(c.req.header("sec-fetch-site") ?? "none")) return next();
  throw new SystoleError("foreign-origin", "The request came from another web site, so it was refused.");
};
