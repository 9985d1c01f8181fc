import assert from "node:assert/strict";
import { test } from "node:test";
import { shortNames, shortWrite } from "../../raftsim/web/static/page/short_text.js";

test("shortened names keep the part that tells them apart", () => {
  const shortened = (...names) => [...shortNames(names, 12).values()];
  assert.deepEqual(shortened("n1", "n2"), ["n1", "n2"]);
  assert.deepEqual(shortened("amsterdam-primary", "berlin-secondary"), ["amsterdam-p…", "berlin-seco…"]);
  assert.deepEqual(shortened("nomad-server-1", "nomad-server-2"), ["…server-1", "…server-2"]);
  assert.deepEqual(shortened("nomad-server-1.example.com", "nomad-server-22.example.com"), ["…server-1", "…server-22"]);
  assert.deepEqual(shortened("production-eu-1-raft-server", "production-eu-2-raft-server"), [
    "…1-raft-ser…",
    "…2-raft-ser…",
  ]);
  assert.deepEqual(shortened("10.0.0.1:4647", "10.0.0.2:4647"), ["10.0.0.1:46…", "10.0.0.2:46…"]);
});

test("a write's key is shortened before its value", () => {
  assert.equal(shortWrite({ key: "web/x", value: "12" }, 14), "web/x=12");
  assert.equal(shortWrite({ key: "app/config/replicas-per-zone", value: "3" }, 14), "replicas-pe…=3");
  assert.equal(shortWrite({ key: "x", value: "a very long value" }, 14), "x=a very long…");
});
