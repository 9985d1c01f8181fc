/** Sends the web UI's requests to its HTTP server, which checks the token from the URL. */

const token = new URLSearchParams(location.hash.slice(1)).get("token");
const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/json" };
const UNREACHABLE = { error: "Can't reach the web UI's server. Restart it and try again." };
const NEEDS_TOKEN = "To see it, open the full web UI link that raftsim printed. That link ends with #token=…";

/** @param {string} path @param {object} [body] */
const send = (path, body) => fetch(path, body ? { method: "POST", headers, body: JSON.stringify(body) } : { headers });

/** @type {import("./server_requests.js").Host} */
export const pageServer = {
  acts: !!token,

  async ask(path, body) {
    try {
      return await (await send(path, body)).json();
    } catch {
      return UNREACHABLE;
    }
  },

  async open(path, body) {
    const response = await send(path, body).catch(() => null);
    if (!response?.body) return UNREACHABLE;
    if (response.headers.get("Content-Type")?.startsWith("application/json")) return response.json();
    return response.ok ? { trace: response.body } : { error: await response.text() };
  },

  /** The browser reconnects automatically, and the server then resends the history. */
  follow({ opened, past, told, lost }) {
    const source = new EventSource(`live?${new URLSearchParams(token ? { token } : {})}`);
    source.addEventListener("open", opened);
    source.addEventListener("past", ({ data }) => past(data));
    source.addEventListener("message", ({ data }) => told(data));
    const reason = "The command that served this page has exited. Trying to reconnect…";
    source.addEventListener("error", async () => {
      // An EventSource gives up after an error status, but doesn't say which one it got.
      if (source.readyState === EventSource.CLOSED && (await pageServer.ask("cluster")).denied)
        lost("This cluster has ACLs", NEEDS_TOKEN);
      else lost("Lost connection to the cluster", reason);
    });
  },
};
