// Keeps other web sites out: checks of Host and Origin, and the headers that confine the page.

import type { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import type { MiddlewareHandler } from "hono";
import { secureHeaders } from "hono/secure-headers";
import { SystoleError } from "../../os/errors.ts";
import { isLoopback } from "../../os/http/address.ts";

const [NONE, SELF] = ["'none'", "'self'"];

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
  // It would apply to every port of the host, and so to the services that the cluster runs there.
  strictTransportSecurity: false,
});

/** Refuses a name that somebody else could point at this server (DNS rebinding). Any port is accepted, because a tunnel changes it. */
export function requireOwnHost(certificate: X509Certificate | undefined): MiddlewareHandler {
  return (c, next) => {
    const { hostname, protocol } = new URL(c.req.url);
    const host = hostname.replace(/^\[|\]$/g, "");
    const isLocal = host === "localhost" || isLoopback(host);
    const isCertified = certificate !== undefined && (isIP(host) !== 0 || certificate.checkHost(host) !== undefined);
    if ((isLocal || isCertified) && protocol === (certificate === undefined ? "http:" : "https:")) return next();
    const allowed = certificate === undefined ? "localhost or 127.0.0.1" : "a name in its certificate";
    throw new SystoleError("foreign-origin", `The console does not answer to this host name. Open it as ${allowed}.`);
  };
}

/** SameSite is not enough: a page on another port of the same host is the same site. */
export const requireOwnOrigin: MiddlewareHandler = (c, next) => {
  const { origin } = new URL(c.req.url);
  const isOwn = (c.req.header("origin") ?? origin) === origin;
  if (isOwn && ["same-origin", "none"].includes(c.req.header("sec-fetch-site") ?? "none")) return next();
  throw new SystoleError("foreign-origin", "The request came from another web site, so it was refused.");
};
