/** Stores the view's state in the URL fragment, so that a link opens the same view. */

const parts = () => new URLSearchParams(location.hash.slice(1));

/** Return a key's value from the fragment, or "" if it's missing. @param {string} name */
export const urlValue = (name) => parts().get(name) ?? "";

/**
 * Set keys in the fragment, leaving other keys unchanged. An empty value removes its key.
 * @param {Record<string, string>} shown
 */
export function setUrlValues(shown) {
  const all = parts();
  for (const [name, value] of Object.entries(shown)) {
    if (value) all.set(name, value);
    else all.delete(name);
  }
  if (String(all) !== String(parts())) history.replaceState(null, "", `#${all}`);
}
