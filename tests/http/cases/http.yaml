unknown-path:
  ask: GET /v1/nope
  status: 404
  has: {Content-Type: ~, Vary: Accept-Encoding, Content-Length: '0'}
  text: ""

root-redirect:
  ask: GET /
  status: 307
  has: {Location: /ui/}

no-vary-origin-outside-vars:
  ask: GET /v1/status/leader
  headers: {Origin: 'http://o.example'}
  status: 200
  has: {Access-Control-Allow-Origin: ~}

gzip-json:
  ask: GET /v1/status/peers
  headers: {Accept-Encoding: gzip}
  status: 200
  has: {Content-Type: application/json, Content-Encoding: gzip}
  json: !is array

gzip-qvalue-not-matched:
  ask: GET /v1/status/peers
  headers: {Accept-Encoding: gzip;q=1.0}
  status: 200
  has: {Content-Encoding: ~}
  json: !is array

gzip-empty-body:
  ask: PUT /v1/agent/force-leave?node=nope
  headers: {Accept-Encoding: gzip}
  status: 200
  has: {Content-Type: application/octet-stream, Content-Encoding: gzip, Content-Length: '23'}
  text: ""

gzip-error:
  ask: GET /v1/operator/raft/zzz
  headers: {Accept-Encoding: gzip}
  status: 404
  has: {Content-Type: text/plain; charset=utf-8, Content-Encoding: gzip}
  text: Invalid method

pretty-bare:
  ask: GET /v1/status/peers?pretty
  status: 200
  has: {Content-Type: application/json}
  like: '^\[\n    "[^"\n]+"\n\]\n$'

pretty-0:
  ask: GET /v1/status/peers?pretty=0
  status: 200
  like: '^\["[^"\n]+"\]$'

pretty-false-is-pretty:
  ask: GET /v1/status/peers?pretty=false
  status: 200
  like: '^\[\n    "[^"\n]+"\n\]\n$'

compact-no-newline:
  ask: GET /v1/status/leader
  status: 200
  has: {Content-Type: application/json}
  like: '\A"[^"\n]+"\Z'

bad-wait:
  ask: GET /v1/operator/raft/configuration?wait=abc
  status: 400
  has: {Content-Type: text/plain; charset=utf-8}
  text: Invalid wait time

bad-stale:
  ask: GET /v1/status/leader?stale=maybe
  status: 400
  has: {Content-Type: text/plain; charset=utf-8}
  text: 'Expect `true` or `false` for `stale` query string parameter'

bad-per-page:
  ask: GET /v1/status/peers?per_page=x
  status: 400
  has: {Content-Type: text/plain; charset=utf-8}
  text: 'Expect a number for `per_page` query string parameter'

stale-reported-before-wait:
  ask: 'GET /v1/status/peers?wait=x&stale=x'
  status: 400
  like: '^Expect `true`'

unknown-region:
  ask: GET /v1/operator/raft/configuration?region=nowhere
  status: 500
  has: {Content-Type: text/plain; charset=utf-8}
  text: No path to region

conn-limit:
  ask: GET /v1/status/leader
  at: one-connection
  status: 429
  has: {Content-Type: text/plain, Connection: close, Content-Length: '81'}
  text: "Your IP is issuing too many concurrent connections, please rate limit your calls\n"
  eventually: true
  unasked: true

basic-auth-is-anonymous:
  ask: GET /v1/operator/raft/configuration
  at: acl
  headers: {Authorization: Basic Zm9vOmJhcg==}
  status: 403
  text: Permission denied

token-ignored-without-acl:
  ask: GET /v1/operator/raft/configuration
  headers: {X-Nomad-Token: garbage}
  status: 200
  part: {Servers: [!any x]}

root-redirect-keeps-the-query:
  ask: 'GET /?a=b&c'
  status: 307
  has: {Location: '/ui/?a=b&c', Content-Type: text/html; charset=utf-8, Vary: Accept-Encoding}
  like: '^<a href="/ui/\?a=b&amp;c">Temporary Redirect</a>\.\n\n$'

root-redirect-of-a-post:
  ask: POST /
  status: 307
  has: {Location: /ui/, Content-Type: ~, Content-Length: '0'}
  text: ""

trailing-slash-is-another-path:
  ask: GET /v1/status/leader/
  status: 404
  has: {Content-Type: ~, Content-Length: '0'}
  text: ""

subtree-without-its-slash:
  ask: 'GET /v1/operator/raft?stale'
  status: 307
  has: {Location: '/v1/operator/raft/?stale'}

variables-without-their-slash:
  ask: PUT /v1/var
  status: 307
  has: {Location: /v1/var/}

double-slash:
  ask: 'GET /v1//status/leader?stale=1'
  status: 307
  has: {Location: '/v1/status/leader?stale=1'}

dot:
  ask: GET /v1/./status/leader
  status: 307
  has: {Location: /v1/status/leader}

two-dots:
  ask: PUT /v1/nope/../status/leader
  status: 307
  has: {Location: /v1/status/leader}
  text: ""

dots-above-the-root:
  ask: GET /../v1/regions
  status: 307
  has: {Location: /v1/regions}

an-encoded-letter-is-the-letter:
  ask: GET /v1/%72egions
  status: 200
  text: '["global"]'

a-bad-escape-in-the-path:
  ask: GET /v1/%zz
  status: 400

unknown-path-of-a-post:
  ask: POST /v1/nope
  status: 404
  has: {Content-Type: ~, Content-Length: '0'}
  text: ""

unknown-path-gzip:
  ask: GET /v1/nope
  headers: {Accept-Encoding: gzip}
  status: 404
  has: {Content-Type: application/octet-stream, Content-Encoding: gzip, Content-Length: '23'}
  text: ""

bad-pair-is-dropped:
  ask: 'GET /v1/status/peers?stale=%zz&stale=1;2&pretty=0'
  status: 200
  like: '^\["[^"\n]+"\]$'

first-of-several:
  ask: 'GET /v1/status/peers?pretty=0&pretty=1'
  status: 200
  like: '^\["[^"\n]+"\]$'

first-stale-of-several:
  ask: 'GET /v1/status/leader?stale=true&stale=maybe'
  status: 200

plus-is-a-space:
  ask: 'GET /v1/status/leader?stale=true+'
  status: 400
  like: ^Expect `true`

stale-as-python-writes-it:
  ask: 'GET /v1/status/leader?stale=False'
  status: 200

stale-letters:
  ask: 'GET /v1/status/leader?stale=T'
  status: 200

stale-in-strange-case:
  ask: 'GET /v1/status/leader?stale=tRUE'
  status: 400
  text: Expect `true` or `false` for `stale` query string parameter

bad-index:
  ask: 'GET /v1/status/peers?index=-1'
  status: 400
  has: {Content-Type: text/plain; charset=utf-8}
  text: Invalid index

index-out-of-range:
  ask: 'GET /v1/status/peers?index=18446744073709551616'
  status: 400
  text: Invalid index

largest-index:
  ask: 'GET /v1/status/peers?index=18446744073709551615'
  status: 200

wait-without-a-unit:
  ask: 'GET /v1/regions?wait=5'
  status: 400
  text: Invalid wait time

wait-of-several-units:
  ask: 'GET /v1/regions?wait=1h1m1.5s'
  status: 200

wait-before-index:
  ask: 'GET /v1/regions?index=x&wait=x'
  status: 400
  text: Invalid wait time

per-page-before-wait:
  ask: 'GET /v1/regions?wait=x&per_page=1.5'
  status: 400
  text: Expect a number for `per_page` query string parameter

per-page-out-of-range:
  ask: 'GET /v1/regions?per_page=2147483648'
  status: 400

negative-per-page:
  ask: 'GET /v1/regions?per_page=-1'
  status: 200

empty-parameters:
  ask: 'GET /v1/regions?per_page=&wait=&index=&stale=&region='
  status: 200

consistent-is-nothing:
  ask: 'GET /v1/status/peers?consistent=maybe&unheard=of'
  status: 200

own-region:
  ask: 'GET /v1/status/peers?region=global'
  status: 200

parameters-before-region:
  ask: 'GET /v1/status/peers?region=nowhere&wait=x'
  status: 400
  text: Invalid wait time

region-before-leader:
  ask: 'GET /v1/status/peers?region=nowhere'
  at: no-leader
  status: 500
  text: No path to region
  within: 4

method-unknown:
  ask: FROB /v1/status/leader
  status: 400

method-without-a-meaning-here:
  ask: PATCH /v1/status/leader
  status: 405
  has: {Content-Type: text/plain; charset=utf-8, Allow: ~}
  text: Invalid method

head-is-no-get:
  ask: HEAD /v1/status/leader
  status: 405
  has: {Content-Type: text/plain; charset=utf-8}
  text: ""

options-is-no-preflight:
  ask: OPTIONS /v1/status/leader
  headers: {Origin: 'http://o.example', Access-Control-Request-Method: GET}
  status: 405
  has: {Access-Control-Allow-Origin: ~, Vary: Accept-Encoding}
  text: Invalid method

what-every-answer-has:
  ask: GET /v1/status/leader
  status: 200
  has:
    Vary: Accept-Encoding
    Date: !like '^[A-Z][a-z]{2}, \d\d [A-Z][a-z]{2} \d{4} \d\d:\d\d:\d\d GMT$'
    Raftsim: '1'
    X-Raft-Term: !like '^[1-9]'
    X-Raft-Commit-Index: !like '^[1-9]'
    Server: raftsim
    ETag: ~
    Allow: ~
    Content-Length: !like '^\d+$'
    Content-Encoding: ~
    Transfer-Encoding: ~

long-answers-are-chunked:
  ask: 'GET /v1/agent/self'
  status: 200
  has: {Transfer-Encoding: chunked, Content-Length: ~, Content-Type: application/json}
  json: !is object

short-answers-are-not:
  ask: 'GET /v1/agent/members'
  status: 200
  has: {Transfer-Encoding: ~, Content-Length: !like '^\d+$'}

deflate-first:
  ask: GET /v1/status/peers
  headers: {Accept-Encoding: 'deflate, gzip'}
  status: 200
  has: {Content-Encoding: deflate}
  json: !is array

deflate-after-what-is-unknown:
  ask: GET /v1/status/peers
  headers: {Accept-Encoding: 'br, deflate'}
  status: 200
  has: {Content-Encoding: deflate}
  json: !is array

not-compressed-for-an-upgrade:
  ask: GET /v1/status/peers
  headers: {Accept-Encoding: gzip, Upgrade: websocket}
  status: 200
  has: {Content-Encoding: ~}

no-content-has-a-coding:
  ask: GET /v1/operator/license
  headers: {Accept-Encoding: gzip}
  status: 204
  has: {Content-Encoding: gzip, Content-Length: ~}
  text: ""

pretty-of-an-object:
  ask: 'GET /v1/operator/raft/configuration?pretty'
  status: 200
  like: '^\{\n    "Index": \d+,\n    "Servers": \[\n        \{\n            "Address": "[^"]+",\n'

pretty-of-a-string:
  ask: 'GET /v1/status/leader?pretty'
  status: 200
  like: '^"[^"\n]+"\n$'

pretty-with-an-empty-value:
  ask: 'GET /v1/regions?pretty='
  status: 200
  text: "[\n    \"global\"\n]\n"

pretty-00:
  ask: 'GET /v1/regions?pretty=00'
  status: 200
  text: "[\n    \"global\"\n]\n"

empty-list-stays-together:
  ask: 'GET /v1/vars?prefix=nothing&pretty'
  status: 200
  text: "[]\n"

errors-are-not-pretty:
  ask: 'GET /v1/regions?pretty&wait=x'
  status: 400
  text: Invalid wait time

bearer-is-ignored-without-acl:
  ask: GET /v1/operator/raft/configuration
  headers: {Authorization: Bearer garbage}
  status: 200
