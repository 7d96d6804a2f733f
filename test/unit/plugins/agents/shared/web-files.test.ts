// The files that configurations of nginx and HAProxy name.

import assert from "node:assert/strict";
import { test } from "node:test";
import { haproxyPaths, nginxPaths } from "../../../../../plugins/agents/shared/web-files.ts";
import { createFakeWorld } from "../../../../../sdk/testing/fakes.ts";

function fsWith(files: Record<string, string>) {
  return createFakeWorld({ files }).context({}).fs;
}

test("nginx has includes, modules, keys, password files, error pages and documents", async () => {
  const fs = fsWith({
    "/n/main":
      "user www; load_module m.so; http { root /www; error_page 404 /404.html; include sites/*.conf; map $a $b { include /map; } }",
    "/map": "ssl_crl value;",
    "/n/sites/a.conf": 'server { include tls; location /x { auth_basic_user_file "/my users"; } } # include old;',
    "/n/sites/b.conf": `server { error_page 500 /e/50x.html; error_page 403 /app; error_page 401 @login;
      location / { proxy_pass http://app; } location /e/ { alias /pages/; }
      location /img/ { root /srv; } location /home/ { root /srv/$host; } }`,
    "/n/sites/b.conf.old": "",
    "/n/tls": "ssl_certificate site.pem; proxy_ssl_certificate_key /key;",
  });
  const includes = ["/n/main", "/n/sites/a.conf", "/n/tls", "/n/sites/b.conf", "/map"];

  assert.deepEqual(await nginxPaths(fs, "/n/main"), {
    configuration: [...includes, "/n/site.pem", "/key"],
    optional: ["/usr/share/nginx/m.so", "/n/m.so"],
    content: ["/www", "/pages", "/srv/img", "/www/404.html", "/pages/50x.html", "/my users"],
    contentUser: "www",
  });
});

test("a variable, a missing include or a loop makes the list incomplete", async () => {
  for (const text of ["ssl_certificate $name.pem;", "include absent;", "include main;"])
    assert.ok((await nginxPaths(fsWith({ "/n/main": text }), "/n/main")).incomplete, text);
});

test("HAProxy has certificates, lists, maps and error pages, relative to their bases", async () => {
  const fs = fsWith({
    "/h/1.cfg": "global\n default-path config\n crt-base /tls\n ca-base /ca\n # lua-load /old",
    "/h/2.cfg": `frontend web
      bind :443 ssl crt all/ crt-list list
      errorfile 503 503.http
      acl file src -f /blocked
      use_backend %[req.hdr(host),map_str(hosts.map,none)]`,
    "/h/list": "b.pem [ca-file root.pem] example.org",
    "/tls/all/a.pem": "",
    "/tls/all/a.pem.ocsp": "",
    "/tls/b.pem.key": "",
  });
  const certificates = ["/tls/all/a.pem", "/h/list", "/tls/b.pem", "/tls/b.pem.key", "/ca/root.pem"];

  assert.deepEqual(await haproxyPaths(fs, "/h"), {
    configuration: ["/h/1.cfg", "/h/2.cfg", ...certificates, "/h/503.http", "/blocked", "/h/hosts.map"],
  });
});

test("HAProxy 3 has certificate stores with bases of their own, and prefixes for maps and lists", async () => {
  const fs = fsWith({
    "/h.cfg": `global
      crt-base /tls
      crt-store shop
      crt-base /shop
      key-base /keys
      load crt "a.crt" key "a.pem" issuer ca.pem ocsp a.ocsp alias "a"
      frontend web
      bind :443 ssl crt "@shop/a" crt b.pem
      acl key src -f opt@/maybe.acl -f virt@memory -f file@/sure.acl
      http-request set-header key %[src,map_ip(opt@/maybe.map),map(virt@other)]`,
  });

  assert.deepEqual(await haproxyPaths(fs, "/h.cfg"), {
    configuration: ["/h.cfg", "/shop/a.crt", "/keys/a.pem", "/shop/ca.pem", "/tls/b.pem", "/sure.acl"],
    optional: ["/maybe.acl", "/maybe.map"],
  });
  assert.ok((await haproxyPaths(fsWith({ "/h.cfg": "acl a src -f new@list" }), "/h.cfg")).incomplete);
});
