"""Replace identifying text with aliases, and keep what explains an error: messages, ports, durations, and versions.

The same original always gets the same alias, so a reader can still tell which lines refer to the same thing. Anything
that has the form of an address, an ID, a path, or a secret is replaced, as is any word that mixes letters and digits.
Names that are plain words can only be recognized by their context, so `learn` must see every text first.
"""

import re
from collections import Counter
from collections.abc import Iterable
from ipaddress import ip_address
from typing import Final

from raftsim.base.redaction import REDACTED, without_secrets
from raftsim.ops.logs.reading.timestamps import TIMESTAMP

_WORD: Final = r"[^\W_][\w.-]{0,252}+"
# Fields whose values are the product's own vocabulary, or free text that's redacted word by word.
_DESCRIPTIVE_KEY: Final = re.compile(
    r"(?i)(?:^|[@_.-])(?:err|errors?|msg|message|reason|level|caller|logger|module|type|state|status|method|alarm|code"
    r"|signal|command|op|operation|suffrage|version|result|role|action|protocol|stacktrace|stackframe|desc|ts|time|timestamp)$"
)
_FIELD: Final = re.compile(
    rf'(?<![\w@.-])([\w@.-]{{1,60}}+)(?:=|" ?: ?|:(?=[^\W\d]))[\["]{{0,2}}({_WORD})(?![:/(])(?! \w+[ "])'
)
_NAME_IN_CONTEXT: Final = re.compile(
    rf"""(?:EventMember\w+:|[Ss]uspect|Marking|lookup|from:|Node\ name:|Datacenter:|Region:|DC:|Namespace:|,\ not|CN=
          |[Rr]emoving\ server|[Aa]dding\ (?:LAN\ |WAN\ )?server|elected:|reconnect\ to|address\ for|ping\ to|ping:
          |\{{(?:Voter|Nonvoter)|user[/:]|role/|[Nn]ame:|with\ name|://)\ ?['"]?({_WORD})
      | (?<!\w)['"`](?<!":["])(?<!":\ ["])({_WORD})['"`](?!\ ?:)
      | (?<![\w.-])({_WORD})(?:(?<!addr)(?<!address)(?<!url)=https?://|:(?:\d{{4,5}}|443|80)\b|\ \(Addr:|\ is\ reserved)
      | (?<![\w.-])(?<!:\d\d[.,])({_WORD})\ (?:[\w./-]{{1,100}}\[\d+\]:|kernel:)
      | ^({_WORD})\ +\| | \{{({_WORD})\ \d""",
    re.VERBOSE,
)
_LIST_FIELD: Final = re.compile(r"=\[([\w. -]{1,1000}+)\]")
_CERTIFICATE_NAMES: Final = re.compile(r"valid for ((?>(?:[\w.*:-]++, )+))not ")
_TOKEN: Final = re.compile(
    rf"""
      (?P<time>(?-x:{TIMESTAMP.pattern}))
    | (?P<encoded>(?<=\[)(?>(?:\d{{1,3}}\ ){{8,}})\d*)
    | (?P<source>(?<![\w@./+-])[\w@./+-]{{1,300}}\.go\b)
    | (?P<email>(?<![\w.+-])[\w.+-]{{1,64}}+@[A-Za-z][\w-]{{0,60}}+\.[\w.-]++)
    | (?P<ipv6>(?<![\w:])(?:[0-9A-Fa-f]{{0,4}}:){{2,7}}[0-9A-Fa-f.]{{0,15}}+(?:%\w+)?(?!\w))
    | (?P<path>(?<!/)(?<!github\.com)(?<!etcd\.io)(?<!k8s\.io)/[^\s/"':,;)\]][^\s"':,;)\]]*+
        |\b[A-Z]:\\[^"':,;)\]]*+|(?<![\w/-])[\w-]++(?>(?:/[\w.-]++)+))
    | (?P<word>{_WORD})
    """,
    re.VERBOSE,
)
_PATH_PART: Final = re.compile(r"[^/\\?&=]+")
_IPV4: Final = re.compile(r"\d{1,3}(?:\.\d{1,3}){3}")
_ID: Final = re.compile(r"[0-9A-Fa-f-]{12,}")
_MEASUREMENT: Final = re.compile(
    r"v?\d{1,11}(?:\.\d{1,9}){0,2}(?:-(?:rc|beta|alpha)\.?\d*)?|(?:\d{1,9}(?:\.\d{1,9})?(?:[nuµm]?s|m|h|[kKMGT]?i?B)){1,3}"
    r"|0x[0-9a-f]{1,12}|go1[\d.]+|\d{1,9}-\d{1,9}"
)
_PUBLIC_NAME: Final = re.compile(
    r"(?:[\w-]+\.)?(?:github\.com|etcd\.io|hashicorp\.com|consul\.io|nomadproject\.io|vaultproject\.io|k8s\.io|golang\.org)"
    r"|(?:raft|vault|state|node-id|peers|meta|local|remote|wal|db|config|server|peer|client|ca|tls|cert|key)"
    r"\.(?:db|json|info|bin|snapshot|keyring|tmp|hcl|yaml|crt|key|pem)"
)
_COMMON_WORDS: Final = """
    x509 tls1 tcp4 tcp6 udp4 udp6 ipv4 ipv6 http2 h2 crc32 crc64 sha256 md5 base64 utf-8 int64 uint64 amd64 arm64 ext4
    ext4-fs k3s k0s k8s rke2 s3 ec2 v2 v3 v3rpc pkcs11 ed25519 i o io input output true false nil null none unknown
    localhost http https tcp udp unix grpc rpc get put post delete info warn warning debug error fatal panic leader
    follower candidate voter nonvoter server servers client agent node member peer peers cluster local global default
    var lib opt etc usr bin run tmp mnt srv home users root data log logs raft snapshots snapshot snap wal db serf
    keyring keystore node-id tls ssl certs pki config rancher kubernetes manifests kubelet pods sys fs cgroup proc dev
    storage bootstrap challenge answer status health members stream message msgapp version kv core seal unseal init
    nomad consul vault openbao bao etcd etcdserver etcdmain rafthttp mvcc pkg embed kernel systemd service pod
    terminated interrupt killed exited exit-code eof nospace corrupt and or the a an to of for in on is not no from
"""


class Redactor:
    """Replaces identifying text. `vocabulary` has more lowercase words that never identify anyone."""

    def __init__(self, vocabulary: Iterable[str]) -> None:
        self._vocabulary = {*_COMMON_WORDS.split(), REDACTED.lower(), *vocabulary}
        self._names = set[str]()
        self._aliases: dict[str, str] = {}
        self._counts = Counter[str]()

    def alias(self, kind: str, original: str) -> str:
        """Return the alias for `original`, such as "host-2". The first call decides the kind."""
        key = original.lower()
        if key not in self._aliases:
            self._counts[kind] += 1
            self._aliases[key] = f"{kind}-{self._counts[kind]}"
        return self._aliases[key]

    def add_name(self, name: str) -> None:
        """Treat a name as identifying wherever it appears."""
        lower = name.lower().rstrip(".-")
        if lower not in self._vocabulary and not _MEASUREMENT.fullmatch(lower) and not _PUBLIC_NAME.fullmatch(lower):
            self._names.add(lower)

    def allow(self, word: str) -> None:
        self._vocabulary.add(word.lower())

    def learn(self, text: str) -> None:
        """Find the names in `text` that only their context gives away."""
        for key, value in _FIELD.findall(text):
            if not _DESCRIPTIVE_KEY.search(key):
                self.add_name(value)
        for match in _NAME_IN_CONTEXT.finditer(text):
            self.add_name(match[match.lastindex or 0])
        for name in " ".join(_LIST_FIELD.findall(text)).split():
            self.add_name(name)
        for names in _CERTIFICATE_NAMES.findall(text):
            for name in names.split(", ")[:-1]:
                self.add_name(name)

    def redact(self, text: str) -> str:
        return _TOKEN.sub(self._replacement, without_secrets(text, strict=True))

    def _replacement(self, match: re.Match[str]) -> str:
        text = match[0]
        match match.lastgroup:
            case "time":
                return text
            case "encoded":
                return REDACTED
            case "source":
                return "/".join(text.split("/")[-2:]) if not text.startswith("/") else text.rpartition("/")[2]
            case "email":
                return self.alias("email", text)
            case "ipv6":
                return self._ipv6(text)
            case "path":
                return _PATH_PART.sub(lambda part: self._path_part(part[0]), text)
        return self._word(text)

    def _ipv6(self, text: str) -> str:
        address = text.partition("%")[0].rstrip(".")
        if _is_local(address) or (text.count(":") == 2 and "::" not in text and len(text) <= len("00:00:00.000000")):
            return text  # This includes a time of day.
        return self.alias("ip", address)

    def _path_part(self, part: str) -> str:
        if part.lower() in self._vocabulary or _PUBLIC_NAME.fullmatch(part) or re.fullmatch(r"v?\d{1,5}", part):
            return part
        stem, dot, extension = part.partition(".")
        if dot and re.fullmatch(r"wal|snap|snap\.db|db|tmp|json|hcl|ya?ml|crt|key|pem|log|sock", extension):
            return f"{self.alias('name', stem)}.{extension}"
        return self._word(part) if _IPV4.fullmatch(part) else self.alias("name", part)

    def _word(self, text: str) -> str:
        word = text.rstrip(".-")
        lower, punctuation = word.lower(), text[len(word) :]
        if lower in self._vocabulary or _MEASUREMENT.fullmatch(word) or _PUBLIC_NAME.fullmatch(lower):
            return text
        if _IPV4.fullmatch(word):
            return text if _is_local(word) else self.alias("ip", word) + punctuation
        if _ID.fullmatch(word):
            return self.alias("id", word) + punctuation
        if "." in word and not _is_code(word):
            return self.alias("host", word) + punctuation
        is_random = len(word) >= 20 and sum(map(str.isupper, word)) > len(word) // 3
        if is_random or any(map(str.isdigit, word)) or not self._names.isdisjoint((lower, *re.split("[._-]", lower))):
            return self.alias("name", word) + punctuation
        return text


def _is_local(address: str) -> bool:
    """Return whether this is a loopback or wildcard address, which identifies no one and can be an outage's cause."""
    try:
        parsed = ip_address(address)
    except ValueError:
        return False
    return parsed.is_loopback or parsed.is_unspecified


def _is_code(word: str) -> bool:
    """Return whether a dotted word is a Go name or a systemd unit, such as `Status.Ping`, rather than a hostname."""
    return bool(re.fullmatch(r"[A-Za-z]+\.(?:[a-z]*[A-Z][a-z][A-Za-z]*|service)", word))
