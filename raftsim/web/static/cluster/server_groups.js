/** Groups servers by partition or by zone. This module has no side effects. */

/**
 * Return the groups of servers that are connected, even if only indirectly or in one direction.
 * @param {Iterable<string>} names @param {ReadonlySet<string>} cuts @returns {string[][]}
 */
export function groups(names, cuts) {
  const remaining = new Set(names);
  const groups = [];
  for (const first of remaining) {
    const group = [first];
    remaining.delete(first);
    for (const member of group) {
      for (const other of remaining) {
        if (cuts.has(`${member} ${other}`) && cuts.has(`${other} ${member}`)) continue;
        group.push(other); // the outer loop will visit this server too
        remaining.delete(other);
      }
    }
    groups.push(group.sort());
  }
  return groups;
}

const IN_ZONE = /\bid:\s*["']?([\w.-]+)["']?\s*,?\s*zone:\s*["']?([\w.-]+)/g;

/**
 * Extract each server's zone from a scenario's source text.
 * @param {string} scenario @returns {Map<string, string>}
 */
export const zonesOf = (scenario) => new Map([...scenario.matchAll(IN_ZONE)].map(([, name, zone]) => [name, zone]));

/**
 * Return the names of the servers in each zone.
 * @param {Iterable<string>} names @param {Map<string, string>} zones each server's zone
 */
export function byZone(names, zones) {
  /** @type {Map<string, string[]>} */
  const members = new Map();
  for (const name of names) {
    const zone = zones.get(name);
    if (zone) members.set(zone, [...(members.get(zone) ?? []), name]);
  }
  return members;
}
