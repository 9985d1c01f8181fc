/** Sends the web UI's requests to its HTTP server, which checks the token from the URL. */

const token = new URLSearchParams(location.hash.slice(1)).get("token");
const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/json" };
const GONE = { error: "Can't reach the web UI's server. Restart it and try again." };

/** @param {string} path @param {object} [wish] */
const send = (path, wish) => fetch(path, wish ? { method: "POST", headers, body: JSON.stringify(wish) } : { headers });

/** @type {import("./server_requests.js").Host} */
export const pageServer = {
  acts: !!token,

  async ask(path, wish) {
    try {
      return await (await send(path, wish)).json();
    } catch {
      return GONE;
    }
  },

  async open(path, wish) {
    const answer = await send(path, wish).catch(() => null);
    if (!answer?.body) return GONE;
    if (answer.headers.get("Content-Type")?.startsWith("application/json")) return answer.json();
    return answer.ok ? { trace: answer.body } : { error: await answer.text() };
  },

  /** The browser reconnects automatically, and the server then resends the history. */
  follow({ opened, past, told, lost }) {
    const source = new EventSource("live");
    source.addEventListener("open", opened);
    source.addEventListener("past", ({ data }) => past(data));
    source.addEventListener("message", ({ data }) => told(data));
    const why = "The demo has exited or restarted. Trying to reconnect…";
    source.addEventListener("error", () => lost("Lost connection to the cluster", why));
  },
};
