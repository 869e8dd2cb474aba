# frozen_string_literal: true

# Checks addresses in Ruby. ../client_costs.py describes the input and output.

require "quell/client"

MAIL = { stream: "marketing", topic: "news" }.freeze
HEADERS = { "Authorization" => "Bearer #{ENV.fetch('QUELL_KEY')}",
            "Content-Type" => "application/json" }.freeze
QUELL = Quell::Client.new
NODE = URI(ENV.fetch("QUELL_NODES"))
CONNECTION = Net::HTTP.start(NODE.host, NODE.port, nil, use_ssl: true)

def allowed(route, addresses)
  return QUELL.check(addresses, **MAIL).to_send.size unless route

  response = CONNECTION.post(route, JSON.generate({ **MAIL, addresses: }), HEADERS)
  JSON.parse(response.body)["results"].count { _1["decision"] == "allow" }
end

def cpu_seconds = Process.clock_gettime(Process::CLOCK_PROCESS_CPUTIME_ID)

$stdout.sync = true
$stdin.each_line do |line|
  route, lists = JSON.parse(line)
  before = cpu_seconds
  count = lists.sum { allowed(route, _1) }
  puts JSON.generate([cpu_seconds - before, count])
end
