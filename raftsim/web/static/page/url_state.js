/** Stores the view's state in the URL fragment, so that a link opens the same view. */

/** The state of a view that no link can open, or null while the state is in the URL. @type {URLSearchParams | null} */
let detached = null;

const readFragment = () => new URLSearchParams(detached ?? location.hash.slice(1));

/** Return a key's value from the fragment, or "" if it's missing. @param {string} name */
export const urlValue = (name) => readFragment().get(name) ?? "";

/**
 * Set keys in the fragment, leaving other keys unchanged. An empty value removes its key.
 * @param {Record<string, string>} values
 */
export function setUrlValues(values) {
  const params = readFragment();
  for (const [name, value] of Object.entries(values)) {
    if (value) params.set(name, value);
    else params.delete(name);
  }
  if (detached) detached = params;
  else if (String(params) !== String(readFragment())) history.replaceState(null, "", `#${params}`);
}

/**
 * Discard the view's state, except for the token, and keep all further state out of the URL.
 *
 * A link can't reopen a local file, so that file's position would be applied to a different run after a reload.
 */
export function detachFromUrl() {
  const token = urlValue("token");
  detached = new URLSearchParams(token ? { token } : {});
  const reopens = /^\?(trace|live)\b/.test(location.search);
  history.replaceState(null, "", `${location.pathname}${reopens ? location.search : ""}${token && `#${detached}`}`);
}

/** Pasting a restarted command's URL changes only the fragment, and browsers don't reload the page for that. */
export function reloadOnNewToken() {
  const token = urlValue("token");
  addEventListener("hashchange", () => {
    const pasted = new URLSearchParams(location.hash.slice(1)).get("token");
    if (pasted && pasted !== token) location.reload();
  });
}
