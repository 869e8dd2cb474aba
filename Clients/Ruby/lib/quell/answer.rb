# frozen_string_literal: true

require "time"

module Quell
  # The answers of one call. There is no single answer, because `if check(...)` is always true.
  class Answers
    attr_reader :all

    def initialize(all)
      @all = all
    end

    def to_send = all.select(&:may_send?)
    def to_drop = all.select(&:drop?)
    def to_retry = all.reject { |one| one.may_send? || one.drop? }
  end

  # Whether a message may be sent to one address.
  class Answer
    LINE = /\A[^\r\n]+\z/

    attr_reader :address, :reason, :not_before, :url, :headers, :return_path, :stream_class

    # `fresh` is the range of times in which an allow may be used.
    def initialize(address, result, fresh, stream_class = nil)
      @address = address
      @decision, @reason, @url, @return_path =
        result.values_at(:decision, :reason, :url, :return_path)
      @headers = Hash(result[:headers]).transform_keys(&:to_s)
      @not_before = result[:not_before] && Time.iso8601(result[:not_before])
      @rejected = result[:rejected]
      @fresh = fresh
      @stream_class = stream_class
    end

    def may_send? = allowed? && @fresh.cover?(Time.now)
    def expired? = allowed? && !may_send?
    def drop? = @decision == "deny" && !not_before
    def unknown? = !%w[allow deny].include?(@decision)
    def outage? = unknown? && !@rejected

    # These values go into a message unchanged, so a line break in one would add a header.
    # Transactional mail gets no link from a node without `public_url`.
    def lacks_link?
      return false if url.nil? && stream_class == "transactional"

      allowed? && !(headers.key?("List-Unsubscribe") &&
        [url, stream_class, *return_path, *headers.flatten].all?(LINE))
    end

    private

    def allowed? = @decision == "allow" && !not_before
  end
end
