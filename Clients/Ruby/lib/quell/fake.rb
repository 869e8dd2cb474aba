# frozen_string_literal: true

require_relative "client"

module Quell
  # A test double that replaces the nodes and keeps suppressions in memory.
  class Fake
    # In order of precedence.
    REASONS = %w[legal erasure complaint unsubscribe hard_bounce manual import soft_bounce
                 pause].freeze
    TENANT_WIDE = %w[legal erasure complaint].freeze
    STOP_TRANSACTIONAL = %w[legal erasure hard_bounce manual].freeze
    # The reasons that turning a topic on removes.
    OPT_OUTS = %w[unsubscribe import pause].freeze
    ADDRESS = /\A[^\s@<>,]+@[^\s@<>,]+\z/

    attr_accessor :down

    def initialize(streams: { "marketing" => %w[news offers] }, transactional: ["transactional"])
      @topics = transactional.to_h { |name| [name, []] }.merge(streams.transform_keys(&:to_s))
      @transactional = transactional
      @records = []
      @links = {}
      @down = false
    end

    def client = Client.new(nodes: self)

    # Unsubscribes with a link, or with the value of List-Unsubscribe.
    def click(link) = store(*@links.fetch(link.delete("<>")), {})

    def stalled? = false

    def post(path, body, _seconds, _headers = {}, **)
      raise Unavailable, "the fake is down" if down
      return yield({ outcomes: [] }) if path == "/v1/observe"
      return yield change_preferences(body) if path == "/v1/preferences"
      return yield preferences(*URI.decode_www_form(URI(path).query).map(&:last)) if path["?"]

      scope = scope_of(body[:stream].to_s, (body[:topic] || "*").to_s)
      return yield store(body[:address], scope, body) if path == "/v1/suppressions"

      results = body[:addresses].map { |one| result(one, scope, path == "/v1/prepare") }
      yield({ results:, class: transactional?(scope) ? "transactional" : "marketing" })
    end

    private

    def transactional?(scope) = @transactional.include?(scope.first)

    def scope_of(stream, topic)
      return %w[* *] if stream == "*"
      return [stream, topic] if @topics.key?(stream) && ["*", *@topics[stream]].include?(topic)

      raise Refused, "status 404 Unknown stream or topic; pass it to Quell::Fake.new."
    end

    def store(address, scope, body)
      reason = body[:reason]&.to_s || (transactional?(scope) ? "manual" : "unsubscribe")
      unless REASONS.include?(reason) && ADDRESS.match?(address)
        raise Refused, "status 400 Invalid reason or address."
      end

      @records << [address.downcase, TENANT_WIDE.include?(reason) ? %w[* *] : scope, reason, []]
      { id: @records.size.to_s, durability: "quorum" }
    end

    # A record holds an address, a scope, a reason, and the scopes that were turned on since.
    def stopping(address, scope)
      reasons = transactional?(scope) ? STOP_TRANSACTIONAL : REASONS
      @records.select do |who, stopped, reason, exceptions|
        who == address.downcase && reasons.include?(reason) &&
          stopped.zip(scope).all? { |a, b| a == b || [a, b].include?("*") } &&
          !exceptions.intersect?([scope, [scope.first, "*"], *([stopped] if scope.last == "*")])
      end
    end

    def reasons_for(address, scope) = REASONS & stopping(address, scope).map { _1[2] }

    def reason_for(address, scope)
      ADDRESS.match?(address) ? reasons_for(address, scope).first : "invalid"
    end

    def preferences(address, stream)
      raise Refused, "status 400 Invalid address." unless ADDRESS.match?(address)
      raise Refused, "status 400 Preferences belong to one stream." if stream == "*"

      state = lambda do |topic|
        stopped_by = reasons_for(address, scope_of(stream, topic))
        { allowed: stopped_by.empty?, stopped_by: }
      end
      { version: "#{address.downcase} #{stream} #{@records.size}", stream:, **state["*"],
        topics: @topics[stream].map do |name|
          { name:, title: name, description: nil, hidden: false, **state[name] }
        end }
    end

    def change_preferences(body)
      address = body[:address]
      stream = preferences(address, body[:stream].to_s)[:stream]
      unless body[:topics].values.all? { [true, false].include?(_1) }
        raise Refused, "status 400 Each topic must be true or false."
      end

      on, off = body[:topics].keys.partition { body[:topics][_1] }
                             .map { |topics| topics.map { scope_of(stream, _1.to_s) } }
      conflict = turn_on(address, on, body) if on.any?
      off.each { |scope| store(address, scope, {}) }
      conflict ? raise(conflict) : preferences(address, stream)
    end

    # Returns a Conflict, or nil.
    def turn_on(address, scopes, body)
      seen = body[:version].to_s.dup.delete_prefix!("#{address.downcase} #{body[:stream]} ")
      unless seen && body[:evidence]&.any?
        raise Refused, "status 400 Turning a topic on needs `evidence` and their `version`."
      end

      reasons = ["erasure", *OPT_OUTS, *body[:lift]&.map(&:to_s)]
      found = scopes.to_h { |one| [one, stopping(address, one).select { reasons.include?(_1[2]) }] }
      newer = @records.drop(seen.to_i)
      if found.values.flatten(1).any? { _1[2] == "erasure" || newer.include?(_1) }
        return Conflict.new("The recipient has opted out since `version`, or was erased.")
      end

      found.each { |scope, records| records.each { _1.last << scope } }
      nil
    end

    def result(address, scope, with_link)
      reason = reason_for(address, scope)
      return { address:, decision: "deny", reason: } if reason
      return { address:, decision: "allow" } unless with_link

      url = "https://quell.invalid/u/#{@links.size}"
      @links[url] = [address, scope]
      { address:, decision: "allow", url:,
        headers: { "List-Unsubscribe": "<#{url}>",
                   "List-Unsubscribe-Post": "List-Unsubscribe=One-Click" } }
    end
  end
end
