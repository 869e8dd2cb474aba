# frozen_string_literal: true

module Quell
  # The base class of this gem's errors.
  class Error < StandardError; end

  # The request is wrong, for example its topic or API key. Repeating it does not help.
  class Refused < Error; end

  # The recipient has opted out since their preferences were read, or was erased.
  class Conflict < Refused; end

  # No node carried out the request before the deadline.
  class Unavailable < Error; end

  # A proxy responded with 404, or only some nodes refused the request. A retry can succeed, but
  # mail never fails open, because a wrong URL or key would turn the checks off for good.
  class Rejected < Unavailable; end

  # The message has no stream, a wrong header or a misplaced placeholder.
  class InvalidMessage < Error
    # The cause under which observe mode counts the message.
    attr_reader :kind

    def initialize(kind, text)
      super(text)
      @kind = kind
    end
  end

  # Some recipients do not have their copy yet, and a retry can send it.
  class NotSent < Error
    # When to retry, if a function postponed the message.
    attr_reader :not_before

    def initialize(text, not_before = nil)
      super(text)
      @not_before = not_before
    end
  end
end
