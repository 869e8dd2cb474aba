# frozen_string_literal: true

module Quell
  module Mailer
    # Replaces QUELL_UNSUBSCRIBE_URL in text, and refuses it where the link would not work.
    module Placeholder
      NAME = "QUELL_UNSUBSCRIBE_URL"
      # Wrapped text can have a line break anywhere.
      WORD = NAME.chars.join('\s*')
      PATTERN = %r{(https?://)#{WORD}/?|#{WORD}}i
      # Much faster to search for than PATTERN, which Ruby tries at every `h`.
      BARE = /#{WORD}/i

      def self.found_in?(text) = BARE.match?(text.b)

      def self.error(place) = InvalidMessage.new("placeholder", "cannot replace #{NAME} #{place}")

      # Works on bytes, so that the text's character set does not matter.
      def self.replace(text, url)
        bytes = text.b
        result = "".b
        copied = 0
        while (word = bytes.index(BARE, copied))
          found = PATTERN.match(bytes, [word - "https://".size, copied].max)
          require_whole_link(found)
          result << bytes[copied...found.begin(0)] << url.b
          copied = found.end(0)
        end
        result << bytes[copied..]
      end

      def self.require_whole_link(found)
        continues = !found[1] && %r{[\w/]}.match?(found.pre_match[-1])
        return unless continues || /\A\w/.match?(found.post_match)

        raise error("inside another URL or a longer word; it must be the whole link")
      end
      private_class_method :require_whole_link
    end
  end
end
