/**
 * Reads membership requests, and shows them as the operator API calls that they correspond to.
 *
 * A trace records a request after the HTTP layer has parsed it, and its schema doesn't cover these fields. So a
 * graceful leave appears as a `DELETE`, and a request with a bad token doesn't appear at all.
 */

/** The step and the API's keyword for each operation. */
const OPS = new Map([
  ["remove", { step: "remove", keyword: "remove" }],
  ["voter", { step: "promote", keyword: "voter" }],
  ["learner", { step: "non-voter", keyword: "non-voter" }],
  ["move", { step: "move", keyword: "move" }],
]);

/** @param {any} request */
function changesIn({ changes }) {
  return (Array.isArray(changes) ? changes : []).flatMap((change) => {
    const isValid = Array.isArray(change) && change.length === 3 && change.every((part) => typeof part === "string");
    const op = isValid && OPS.get(change[0]);
    return op ? [{ ...op, id: change[1], address: change[2] }] : [];
  });
}

/**
 * Return the steps that an operator requests. Other requests, including the leader's own decisions, have none.
 * @param {any} request @returns {[op: string, server: string][]}
 */
export function requestedSteps(request) {
  if (request.type === "RemovePeer") {
    const server = request.id ?? request.address;
    return typeof server === "string" ? [["remove", server]] : [];
  }
  if (request.type !== "ChangeMembership" || request.rule) return [];
  return changesIn(request).map(({ step, id, address }) => [step, id || address]);
}

/** @param {any} request one that has `requestedSteps` */
export function apiCall(request) {
  if (request.type === "RemovePeer") {
    const key = typeof request.id === "string" ? "id" : "address";
    return { method: "DELETE", path: "/v1/operator/raft/peer", argument: `?${key}=${request[key]}` };
  }
  const changes = changesIn(request).map(({ keyword, id, address }) => ({
    op: keyword,
    id: id && id !== address ? id : undefined,
    address: address || undefined,
  }));
  return { method: "PUT", path: "/v1/raftsim/members", argument: ` ${JSON.stringify({ changes })}` };
}

/**
 * Return the HTTP status of a response. See raftsim/http/outcome_errors.py.
 * @param {any} request @param {{kind: string, reason: string}} outcome
 */
export function apiStatus({ type }, { kind, reason }) {
  if (kind === "ok") return 200;
  if (reason === "invalid" || (reason === "not found" && type === "ChangeMembership")) return 400;
  return reason === "busy" ? 429 : 500;
}
