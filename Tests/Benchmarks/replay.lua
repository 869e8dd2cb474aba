-- wrk sends prepared requests in turn: all bytes are made before the run, so that the client costs
-- the same whichever server it asks. The argument names a file: first a line with the method, then
-- one with the body (may be empty), then one with a header `Name: value` (may be empty), then one
-- path a line, which a tab and another value of that header may follow. A run that needs more than
-- the file has starts again at its first.
-- A second argument gives seconds that do not count, such as those of the TLS handshakes.
local ffi = require("ffi")
ffi.cdef("int clock_gettime(int clock, long *time);")
local requests, turn, only = {}, 0, nil

local function now()
    local time = ffi.new("long[2]")
    ffi.C.clock_gettime(1, time)
    return tonumber(time[0]) + tonumber(time[1]) / 1e9
end

-- Notes the time and the requests so far when the warm-up is over, and then costs nothing more.
local function warm_up(seconds)
    local plain, over, sent = request, now() + seconds, 0
    request = function()
        sent = sent + 1
        if now() >= over then warm_at, warm_requests, request = now(), sent, plain end
        return plain()
    end
end

function setup(thread)
    only = thread
end

function init(arguments)
    local file = assert(io.open(arguments[1], "rb"))
    local method, body, header = file:read("*l"), file:read("*l"), file:read("*l")
    local headers = {}
    local name, value = header:match("^([^:]+): (.*)$")
    if name then headers[name] = value end
    if body:sub(1, 1) == "{" then headers["Content-Type"] = "application/json" end
    for line in file:lines() do
        local path, own = line:match("^([^\t]*)\t?(.*)$")
        if name then headers[name] = own ~= "" and own or value end
        requests[#requests + 1] =
            wrk.format(method, path, headers, body ~= "" and body or nil)
    end
    file:close()
    assert(#requests > 0, "no request in the file")
    if arguments[2] then warm_up(tonumber(arguments[2])) end
end

function request()
    turn = turn % #requests + 1
    return requests[turn]
end

-- One JSON object at the end, times in milliseconds.
function done(summary, latency)
    local errors, count, seconds = summary.errors, summary.requests, summary.duration / 1e6
    if only:get("warm_at") then
        count, seconds = math.max(0, count - only:get("warm_requests")), now() - only:get("warm_at")
    end
    io.write(string.format(
        '\n{"requests": %d, "seconds": %.6f, "p50": %.6f, "p99": %.6f, "wrong": %d}\n',
        count, seconds,
        latency:percentile(50) / 1e3, latency:percentile(99) / 1e3,
        errors.connect + errors.read + errors.write + errors.status + errors.timeout))
end
